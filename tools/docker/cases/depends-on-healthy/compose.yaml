# `service_healthy` waits for the health check, and not only for the port.
services:
  store:
    image: box.tar
    command: sh -c 'echo cold > /dev/shm/index.html; httpd -h /dev/shm; sleep 8; echo warm > /dev/shm/index.html; sleep 1d'
    expose: [80]
    healthcheck: { test: grep warm /dev/shm/index.html, interval: 3s, retries: 100 }
  app:
    image: box.tar
    ports: ["8000:80"]
    depends_on: { store: { condition: service_healthy } }
    command: [report, wget -qO- store]
