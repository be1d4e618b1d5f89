# `service_started` waits neither for a port nor for a health check.
services:
  store:
    image: box.tar
    command: sh -c 'note first && serve "listened after app had started"'
    expose: [80]
    healthcheck: { test: wget -qO- localhost, interval: 10s, retries: 100 }
  app:
    image: box.tar
    ports: ["8000:80"]
    depends_on: [store]
    command: [report, await wget -qO- store]
