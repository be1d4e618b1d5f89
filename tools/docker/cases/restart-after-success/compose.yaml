# Which policies restart a service that exits with 0?
x-task: &task
  image: box.tar
  command: sh -c 'note $$NAME; [ -e /tmp/again ] && exec sleep 1d; touch /tmp/again'
services:
  default: { <<: *task, environment: [NAME=default] }
  never: { <<: *task, environment: [NAME=no], restart: "no" }
  failure: { <<: *task, environment: [NAME=on-failure], restart: on-failure }
  always: { <<: *task, environment: [NAME=always], restart: always }
  unless: { <<: *task, environment: [NAME=unless-stopped], restart: unless-stopped }
  app:
    image: box.tar
    ports: ["8000:80"]
    command:
      - report
      - |
        noted default && noted no && noted on-failure && noted always 2 && noted unless-stopped 2
        sleep 15
        sort /dev/shm/notes | uniq -c
