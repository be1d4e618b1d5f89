# A mounted file can be changed for all services, but not replaced.
services:
  files: { image: box.tar, command: httpd -f -h /srv, expose: [80], volumes: ["./state:/srv/state"] }
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes: ["./state:/etc/state"]
    command:
      - report
      - |
        await nc files 80 -e true
        echo "changed by app" > /etc/state
        try 'wget -qO- files/state'
        try 'rm /etc/state'
