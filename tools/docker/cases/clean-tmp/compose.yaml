# Emptying /tmp, as many entrypoints do, leaves the volumes alone.
services:
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes: ["data:/data"]
    command:
      - report
      - |
        echo kept > /data/file
        touch /tmp/old
        try 'rm -rf /tmp/*'
        try 'cat /data/file'
        find /tmp
volumes: { data: }
