services:
  store: { image: box.tar, command: httpd -f -h /srv, volumes: ["./site:/srv"] }
