# Each replica has a name that is made of the project, the service and a number.
name: shop
services:
  worker: { image: box.tar, command: serve worker, deploy: { replicas: 2 }, expose: [80] }
  app:
    image: box.tar
    ports: ["8000:80"]
    command:
      - report
      - |
        await wget -qO- shop-worker-1
        await wget -qO- shop-worker-2
        try 'wget -qO- shop-worker-3'
        try 'wget -qO- worker.shop_default'
