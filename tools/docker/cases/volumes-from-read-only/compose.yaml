# `volumes_from` can make all of the mounts read-only.
services:
  files: { image: seeded.tar, volumes: ["data:/data"] }
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes_from: ["files:ro"]
    command:
      - report
      - |
        try 'cat /seeds/top'
        try 'touch /seeds/new'
        try 'test -d /data'
        try 'touch /data/new'
volumes: { data: }
