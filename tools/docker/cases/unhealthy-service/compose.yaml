# A failing health check and an unused port don't matter if nothing waits for them.
x-common: &common { image: box.tar, expose: [80] }
services:
  sick: { <<: *common, command: serve sick, healthcheck: { test: "false", interval: 5s, retries: 1 } }
  worker: { <<: *common, command: sh -c 'note working; sleep 1d' }
  app:
    <<: *common
    ports: ["8000:80"]
    command: [report, "await wget -qO- sick; noted working; cat /dev/shm/notes"]
