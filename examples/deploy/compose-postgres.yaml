# Identical replicas with leaders, jobs and claims, which their database decides:
#   export SEAFOAM_KEYS=$(openssl rand -base64 32) POSTGRES_PASSWORD=$(openssl rand -hex 16)
#   docker compose -f examples/deploy/compose-postgres.yaml up

# snippet
services:
  shop:
    image: shop
    deploy:
      replicas: 3
    environment:
      SEAFOAM_CLUSTER_NAME: shop # "seafoam" if the cluster has run without a name before
      SEAFOAM_ARBITER: postgres://postgres:${POSTGRES_PASSWORD:?is missing}@db/postgres
      SEAFOAM_KEYS: ${SEAFOAM_KEYS:?is missing, create it with openssl rand -base64 32}
    depends_on: [db] # so that the replicas stop first, and can release the lead
    stop_grace_period: 30s
  db:
    image: postgres:17
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?is missing}
    volumes: ["db:/var/lib/postgresql/data"]

volumes: { db: {} }
# end
