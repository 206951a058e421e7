# Three members on one machine:
#   SEAFOAM_KEYS=$(openssl rand -base64 32) docker compose -f examples/deploy/compose.yaml up

services:
  shop:
    image: shop
    deploy:
      replicas: 3
    environment:
      SEAFOAM_INITIAL_HOSTS: shop # the addresses of all three
      SEAFOAM_KEYS: ${SEAFOAM_KEYS:?is missing, create it with openssl rand -base64 32}
    stop_grace_period: 30s
