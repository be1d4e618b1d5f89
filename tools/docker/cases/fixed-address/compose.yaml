# A service is reachable at its `ipv4_address`.
services:
  store: { image: box.tar, command: serve store, networks: { default: { ipv4_address: 172.28.0.50 } } }
  app:
    image: box.tar
    ports: ["8000:80"]
    command: [report, "await wget -qO- store; try 'wget -qO- 172.28.0.50'"]
networks:
  default: { ipam: { config: [subnet: 172.28.0.0/24] } }
