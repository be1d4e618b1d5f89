# A lock excludes other services, until the process that holds it exits.
services:
  worker:
    image: box.tar
    volumes: ["spool:/spool"]
    command:
      - sh
      - -c
      - |
        flock /spool/exclusive flock -s /spool/shared sh -c 'note locked; await test -e /spool/release'
        rm /spool/release
        note released
        sleep 1d
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes: ["spool:/spool"]
    command:
      - report
      - |
        noted locked
        try 'flock -n /spool/exclusive true'
        try 'flock -n -s /spool/shared true'
        try 'flock -n /spool/shared true'
        touch /spool/release
        try 'flock /spool/exclusive true'
        noted released
        try 'flock -n /spool/shared true'
volumes: { spool: }
