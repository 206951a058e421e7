name: tutorial

services:
  billing:
    build:
      context: .
      additional_contexts: { wheels: ../../dist }
    restart: on-failure
    stop_grace_period: 30s
    deploy:
      replicas: 3
    environment:
      DATABASE_URL: &database postgres://postgres:tutorial@db/postgres
      SEAFOAM_CLUSTER_NAME: billing
      SEAFOAM_ARBITER: *database
      SEAFOAM_KEYS: ${SEAFOAM_KEYS:?export a key first}
    depends_on:
      db: { condition: service_healthy }
  db:
    image: postgres:17
    environment:
      POSTGRES_PASSWORD: tutorial
    volumes: ["./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro"]
    healthcheck:
      test: [CMD, pg_isready, --host, 127.0.0.1]
      interval: 1s
      retries: 60
