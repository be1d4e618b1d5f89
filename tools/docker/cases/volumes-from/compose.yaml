# `volumes_from` takes a service's mounts and the VOLUME of its image.
services:
  files:
    image: seeded.tar
    command: httpd -f -h /
    expose: [80]
    volumes: ["data:/data"]
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes_from: [files]
    command:
      - report
      - |
        await nc files 80 -e true
        try 'cat /seeds/top'
        echo "in the image's volume" > /seeds/new
        echo "in the named volume" > /data/new
        try 'wget -qO- files/seeds/new'
        try 'wget -qO- files/data/new'
volumes: { data: }
