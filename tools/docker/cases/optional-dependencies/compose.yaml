# A dependency that is not required may fail, or be in a profile that is turned off.
services:
  broken: { image: box.tar, command: "false" }
  debugger: { image: box.tar, command: serve debugger, profiles: [debug] }
  metrics: { image: box.tar, command: serve metrics, profiles: [metrics] }
  app:
    image: box.tar
    ports: ["8000:80"]
    depends_on:
      broken: { condition: service_completed_successfully, required: false }
      debugger: { condition: service_started, required: false }
    command: [report, "await wget -qO- metrics; try 'wget -qO- debugger'"]
