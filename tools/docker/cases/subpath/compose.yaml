# A subpath shows one directory of a volume.
services:
  prepare:
    image: box.tar
    volumes: ["data:/data"]
    command: sh -c 'mkdir -p /data/a /data/b && echo first > /data/a/name && echo second > /data/b/name'
  app:
    image: box.tar
    ports: ["8000:80"]
    depends_on: { prepare: { condition: service_completed_successfully } }
    volumes:
      - data:/whole
      - { type: volume, source: data, target: /part, volume: { subpath: b } }
    command:
      - report
      - |
        try 'cat /part/name'
        echo added > /part/new
        find /whole -type f | sort
volumes: { data: }
