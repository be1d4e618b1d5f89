# The local driver can bind a directory, or make a tmpfs that services share.
services:
  files: { image: box.tar, command: httpd -f -h /srv, expose: [80], volumes: ["memory:/srv"] }
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes: ["bound:/bound", "./store:/store", "memory:/memory"]
    command:
      - report
      - |
        await nc files 80 -e true
        try 'cat /bound/old'
        echo "through the volume" > /bound/new
        try 'cat /store/new'
        echo "in memory" > /memory/new
        try 'wget -qO- files/new'
volumes:
  bound: { driver: local, driver_opts: { type: none, o: bind, device: ./store } }
  memory: { driver_opts: { type: tmpfs, device: tmpfs } }
