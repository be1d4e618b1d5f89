# A tmpfs hides the image's files, and is emptied by a restart. The container's own files stay.
services:
  worker:
    image: seeded.tar
    restart: always
    tmpfs: /short
    volumes: [{ type: tmpfs, target: /seeds/deep }]
    command:
      - sh
      - -c
      - |
        note "$$(find /short /seeds /tmp -type f | sort | tr '\n' ,)"
        [ -e /tmp/own ] && note restarted && exec sleep 1d
        touch /short/a /seeds/deep/b /tmp/own
  app:
    image: box.tar
    ports: ["8000:80"]
    command: [report, "noted restarted; cat /dev/shm/notes"]
