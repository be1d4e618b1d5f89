# The hooks run in order inside the container, with their own user, directory and variables.
services:
  app:
    image: box.tar
    ports: ["8000:80"]
    environment: { COLOR: service, SHAPE: service }
    post_start:
      - command: sh -c 'echo $$(id -un) $$PWD $$COLOR $$SHAPE > /tmp/first'
        user: web
        working_dir: /www
        environment: { COLOR: hook }
      - command: sh -c 'echo $$(id -un) $$PWD $$COLOR | cat /tmp/first - > /tmp/both; mv /tmp/both /tmp/done'
    command: [report, await cat /tmp/done]
