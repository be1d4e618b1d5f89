services:
  db:
    image: postgres:15
    environment: { POSTGRES_PASSWORD: "it's $$ecret", POSTGRES_HOST_AUTH_METHOD: scram-sha-256 }
    volumes: ["./schema.sql:/docker-entrypoint-initdb.d/schema.sql"]
  cache:
    image: redis:7
  app:
    build: .
    scale: 2
    environment:
      DATABASE_URL: postgres://postgres:it%27s%20%24ecret@db/postgres
      REDIS_URL: redis://cache
