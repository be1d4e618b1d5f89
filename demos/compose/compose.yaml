services:
  db:
    image: postgres:15
    environment:
      POSTGRES_USER: wallet
      POSTGRES_PASSWORD: local-only
    volumes:
      - data:/var/lib/postgresql/data
      - ./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro
    healthcheck:
      test: pg_isready -U wallet
  app:
    build: .
    environment:
      DATABASE_URL: postgres://wallet:local-only@db/wallet
    ports: ["8000:8000"]
    depends_on:
      db: { condition: service_healthy }

volumes:
  data:
