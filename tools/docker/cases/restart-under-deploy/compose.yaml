# A policy under `deploy` takes precedence over `restart`.
x-task: &task
  image: box.tar
  command: sh -c 'note $$NAME; [ -e /tmp/again ] && exec sleep 1d; touch /tmp/again'
services:
  none:
    <<: *task
    environment: [NAME=none]
    restart: always
    deploy: { restart_policy: { condition: none } }
  any: { <<: *task, environment: [NAME=any], deploy: { restart_policy: { condition: any } } }
  app:
    image: box.tar
    ports: ["8000:80"]
    command: [report, "noted none && noted any 2; sleep 15; sort /dev/shm/notes | uniq -c"]
