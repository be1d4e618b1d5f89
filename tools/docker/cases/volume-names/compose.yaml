# A volume is identified by its `name`, and has nothing to do with a directory of that name.
services:
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes: ["data:/mnt/volume", "./data:/mnt/directory", "first:/mnt/first", "second:/mnt/second"]
    command: [report, "touch /mnt/volume/a /mnt/directory/b /mnt/first/c; find /mnt -type f | sort"]
volumes:
  data:
  first: { name: common }
  second: { name: common }
