# A policy under `deploy` takes precedence over `restart`.
x-task: &task
  image: box.tar
  volumes: ["starts:/starts"]
  command: count-start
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
    volumes: ["starts:/starts"]
    working_dir: /starts
    command: [report, "await test -e none && await grep -q 3 any; sleep 15; grep . *"]
volumes: { starts: }
