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
        touch /short/a /seeds/deep/b /tmp/own
  app:
    image: box.tar
    ports: ["8000:80"]
    # The second note is the first one after a restart.
    command: [report, "await sh -c 'sed -n 2p /dev/shm/notes | grep .'"]
