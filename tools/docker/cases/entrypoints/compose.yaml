# `entrypoint` discards the image's command, while `command` keeps its entrypoint.
services:
  unchanged: { image: seeded.tar }
  command: { image: seeded.tar, command: sh -c 'serve "$$ENTRYPOINT in $$PWD"' }
  entrypoint:
    image: seeded.tar
    working_dir: /not/in/the/image
    entrypoint: [sh, -c, 'serve "$$# arguments in $$PWD"', sh]
  cleared: { image: seeded.tar, entrypoint: [], command: [sh, -c, 'serve "$${ENTRYPOINT:-none}"'] }
  app:
    image: box.tar
    ports: ["8000:80"]
    command: [report, "for name in unchanged command entrypoint cleared; do await wget -qO- $$name; done"]
