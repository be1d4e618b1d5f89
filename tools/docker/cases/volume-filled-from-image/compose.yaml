# An empty volume gets the image's files, unless it has `nocopy`. A bind mount never does.
services:
  filled: { image: seeded.tar, volumes: ["filled:/seeds"] }
  bare:
    image: seeded.tar
    volumes: [{ type: volume, source: bare, target: /seeds, volume: { nocopy: true } }]
  bound: { image: seeded.tar, volumes: ["./missing:/seeds"] }
  app:
    image: box.tar
    ports: ["8000:80"]
    depends_on: [filled, bare, bound]
    volumes: ["filled:/mnt/filled", "bare:/mnt/bare", "./missing:/mnt/bound"]
    command: [report, "find /mnt | sort; cat /mnt/filled/deep/leaf"]
volumes: { filled: , bare: }
