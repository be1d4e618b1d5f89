# A service only reaches those that share a network with it.
services:
  proxy:
    image: box.tar
    command: sh -c 'serve "$$(await wget -qO- db) through the proxy"'
    networks: [front, back]
  db: { image: box.tar, command: serve db, networks: [back] }
  app:
    image: box.tar
    ports: ["8000:80"]
    networks: [front]
    command: [report, "await wget -qO- proxy; try 'wget -qO- db'"]
networks: { front: , back: { internal: true } }
