# A service sees what a task has built in the project's directory.
services:
  build:
    image: box.tar
    volumes: [".:/project"]
    command: sh -c 'echo fresh > /project/dist/bundle && rm -f /project/dist/obsolete'
  app:
    image: box.tar
    ports: ["8000:80"]
    depends_on: { build: { condition: service_completed_successfully } }
    volumes: ["./dist:/dist:ro"]
    command: [report, "ls /dist; cat /dist/bundle"]
