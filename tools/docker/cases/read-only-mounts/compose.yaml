# A read-only mount rejects writes, but shows those made through another mount.
services:
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes:
      - data:/writable
      - data:/frozen:ro
      - { type: bind, source: ./config, target: /config, read_only: true }
    command:
      - report
      - |
        echo shared > /writable/note
        try 'cat /frozen/note'
        try 'touch /frozen/new'
        try 'rm /frozen/note'
        try 'cat /config/settings'
        try 'echo changed > /config/settings'
        try 'mkdir /config/new'
volumes: { data: }
