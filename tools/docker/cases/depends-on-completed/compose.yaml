# Tasks run in the order of their dependencies, and only once.
x-task: &task { image: box.tar, volumes: ["log:/log"] }
services:
  fill:
    <<: *task
    command: sh -c 'echo seeded >> /log/steps'
    depends_on: { migrate: { condition: service_completed_successfully } }
  migrate: { <<: *task, command: sh -c 'sleep 3; echo migrated >> /log/steps' }
  app:
    <<: *task
    ports: ["8000:80"]
    depends_on: { fill: { condition: service_completed_successfully } }
    command: [report, cat /log/steps]
volumes: { log: }
