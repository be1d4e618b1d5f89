# An anonymous volume is private, and keeps the image's files visible under a bind mount.
services:
  other: { image: seeded.tar, command: sh -c 'touch /seeds/other && serve ready', expose: [80] }
  app:
    image: seeded.tar
    ports: ["8000:80"]
    volumes: ["./source:/seeds", /seeds/deep]
    command: [report, "await wget -qO- other; find /seeds -type f | sort"]
