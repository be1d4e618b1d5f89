# The user decides the groups and the home directory, and `group_add` adds to them.
services:
  named:
    image: box.tar
    user: web
    group_add: [audio, "4000"]
    command: sh -c 'serve "$$(id -u) $$(id -g) $$HOME $$(id -G | xargs -n 1 | sort -n | xargs)"'
  numbered:
    image: box.tar
    user: "1234:29"
    command: sh -c 'serve "$$(id -u) $$(id -G) $$HOME"'
  app:
    image: box.tar
    ports: ["8000:80"]
    command: [report, "await wget -qO- named; await wget -qO- numbered"]
