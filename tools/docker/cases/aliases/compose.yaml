# An alias only counts in its own network. Links and container names are names too.
services:
  wrong: { image: box.tar, command: serve wrong, networks: { back: { aliases: [api] } } }
  right:
    image: box.tar
    command: serve right
    container_name: custom
    networks: { front: { aliases: [api, api.example.com] } }
  app:
    image: box.tar
    ports: ["8000:80"]
    networks: [front]
    links: ["right:linked"]
    command:
      - report
      - |
        await wget -qO- right
        for name in api api.example.com API custom linked; do try "wget -qO- $$name"; done
networks: { front: , back: }
