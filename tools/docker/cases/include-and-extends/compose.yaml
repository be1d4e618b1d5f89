# Paths in another file are relative to that file.
include: [parts/store.yaml]
services:
  app:
    extends: { file: parts/base.yaml, service: base }
    image: box.tar
    ports: ["8000:80"]
    environment: { COLOR: app }
    command: [report, "await wget -qO- store; cat /base/index.html; echo $$COLOR $$SHAPE"]
