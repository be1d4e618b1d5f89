# `on-failure` restarts a service until it succeeds, or until its attempts are used up.
x-task: &task
  image: box.tar
  volumes: ["starts:/starts"]
services:
  recovers:
    <<: *task
    environment: [NAME=recovers]
    restart: on-failure
    command: sh -c 'count-start; grep -q 2 /starts/recovers'
  limited:
    <<: *task
    environment: [NAME=limited]
    restart: "on-failure:1"
    command: sh -c 'count-start; exit 1'
  app:
    image: box.tar
    ports: ["8000:80"]
    # Unlike Docker, `sim` stops if a service that is not optional fails for good while it starts.
    depends_on: { limited: { condition: service_started, required: false } }
    volumes: ["starts:/starts"]
    working_dir: /starts
    command: [report, "await grep -q 2 recovers && await grep -q 2 limited; sleep 15; grep . *"]
volumes: { starts: }
