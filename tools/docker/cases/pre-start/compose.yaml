# The hooks run in order before the service, in containers of their own that have its volumes.
services:
  app:
    image: box.tar
    ports: ["8000:80"]
    environment: { COLOR: service }
    volumes: ["data:/data"]
    pre_start:
      - command: sh -c 'echo first $$COLOR > /data/steps; touch /tmp/private'
      - command: sh -c 'cat /seeds/top >> /data/steps'
        image: seeded.tar
    command: [report, "cat /data/steps; try 'test -e /tmp/private'"]
volumes: { data: }
