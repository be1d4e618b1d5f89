# A process starts with the limits of its service.
services:
  app:
    image: box.tar
    ports: ["8000:80"]
    ulimits: { nofile: { soft: 200, hard: 300 } }
    command: [report, "ulimit -Sn; ulimit -Hn"]
