# A service without a network only has localhost.
services:
  store: { image: box.tar, command: serve store }
  offline:
    image: box.tar
    network_mode: none
    depends_on: [store]
    volumes: ["data:/data"]
    command:
      - sh
      - -c
      - |
        serve offline &
        { await wget -qO- localhost; try 'wget -qO- store'; } > /data/partial
        mv /data/partial /data/result
        wait
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes: ["data:/data"]
    command: [report, "await cat /data/result; try 'wget -qO- offline'"]
volumes: { data: }
