# With `read_only`, only mounts are writable.
services:
  app:
    image: box.tar
    ports: ["8000:80"]
    read_only: true
    tmpfs: /scratch
    volumes: ["data:/data"]
    command:
      - report
      - |
        try 'touch /etc/new'
        try 'touch /tmp/new'
        try 'touch /scratch/new'
        try 'touch /data/new'
volumes: { data: }
