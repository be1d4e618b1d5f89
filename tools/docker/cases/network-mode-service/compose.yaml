# A sidecar shares localhost and the address of its service.
services:
  sidecar:
    image: box.tar
    network_mode: service:app
    command: sh -c 'await wget -qO- localhost/cgi-bin/note?sidecar && serve sidecar 9000'
  app:
    image: box.tar
    ports: ["8000:80"]
    command:
      - report
      - |
        await wget -qO- localhost:9000
        try 'wget -qO- app:9000'
        cat /dev/shm/notes
