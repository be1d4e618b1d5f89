# `hostname` is the name that a container has for itself, and others can use it too.
services:
  store: { image: box.tar, hostname: vault, command: sh -c 'serve $$(hostname)' }
  app:
    image: box.tar
    ports: ["8000:80"]
    hostname: front
    domainname: example.test
    command:
      - report
      - |
        await wget -qO- vault
        for script in hostname 'hostname -f' 'cat /etc/hostname' 'env | grep ^HOSTNAME'; do
          try "$$script"
        done
