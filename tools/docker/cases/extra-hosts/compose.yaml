# `extra_hosts` adds names, and takes precedence over the name of a service.
services:
  store: { image: box.tar, command: serve store, networks: { default: { aliases: [real] } } }
  app:
    image: box.tar
    ports: ["8000:80"]
    extra_hosts: ["myself.test:127.0.0.1", "store=127.0.0.1"]
    command:
      - report
      - |
        serve app 9000 >/dev/null &
        await wget -qO- real
        await wget -qO- localhost:9000
        try 'wget -qO- myself.test:9000'
        try 'wget -qO- store:9000'
