# `on-failure` restarts a service until it succeeds, or until its attempts are used up.
services:
  recovers:
    image: box.tar
    restart: on-failure
    command: sh -c 'note recovers; echo >> /tmp/starts; [ $$(wc -l < /tmp/starts) = 3 ]'
  limited: { image: box.tar, restart: "on-failure:1", command: sh -c 'note limited; exit 1' }
  app:
    image: box.tar
    ports: ["8000:80"]
    command:
      - report
      - |
        noted recovers 3 && noted limited 2
        sleep 15
        sort /dev/shm/notes | uniq -c
