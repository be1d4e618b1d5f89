# Bind mounts of a directory and of its subdirectory show the same files.
services:
  files: { image: box.tar, command: httpd -f -h /srv, expose: [80], volumes: ["./site/public:/srv"] }
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes: ["./site:/site"]
    command:
      - report
      - |
        await wget -qO- files/old
        echo "written by app" > /site/public/new
        try 'wget -qO- files/new'
        rm /site/public/new
        try 'wget -qO- files/new'
