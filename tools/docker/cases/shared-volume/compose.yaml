# Each change to a volume is visible at once in another service.
services:
  files: { image: box.tar, command: httpd -f -h /media, expose: [80], volumes: ["media:/media"] }
  app:
    image: box.tar
    ports: ["8000:80"]
    volumes: ["media:/uploads"]
    command:
      - report
      - |
        await nc files 80 -e true
        cd /uploads
        try 'wget -qO- files/draft'
        echo first > draft
        try 'wget -qO- files/draft'
        echo second >> draft
        mkdir done && mv draft done/final
        try 'wget -qO- files/draft'
        try 'wget -qO- files/done/final'
        rm -r done
        try 'wget -qO- files/done/final'
volumes: { media: }
