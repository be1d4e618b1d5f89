# Which policies restart a service that exits with 0?
x-task: &task
  image: box.tar
  volumes: ["starts:/starts"]
  command: count-start
services:
  default: { <<: *task, environment: [NAME=default] }
  never: { <<: *task, environment: [NAME=no], restart: "no" }
  failure: { <<: *task, environment: [NAME=on-failure], restart: on-failure }
  always: { <<: *task, environment: [NAME=always], restart: always }
  unless: { <<: *task, environment: [NAME=unless-stopped], restart: unless-stopped }
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes: ["starts:/starts"]
    working_dir: /starts
    command:
      - report
      - |
        await cat default no on-failure >/dev/null
        await grep -q 3 always && await grep -q 3 unless-stopped
        sleep 15
        grep . *
volumes: { starts: }
