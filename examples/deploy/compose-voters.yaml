# Replicas that can have a leader and jobs, beside three agents that vote:
#   SEAFOAM_KEYS=$(openssl rand -base64 32) docker compose -f examples/deploy/compose-voters.yaml up

x-cluster: &cluster
  SEAFOAM_KEYS: ${SEAFOAM_KEYS:?is missing, create it with openssl rand -base64 32}
  SEAFOAM_LIGHTHOUSES: a=a:9999,b=b:9999,c=c:9999

x-voter: &voter
  image: shop # the Python package contains the command
  command: [seafoam, agent, --state-dir, /var/lib/seafoam]
  restart: unless-stopped
  stop_grace_period: 30s

services:
  shop:
    image: shop
    deploy:
      replicas: 3
    environment:
      <<: *cluster
      SEAFOAM_FORGET_DEAD_AFTER_SECONDS: 3600
    depends_on: [a, b, c] # so that the replicas stop first, and can record the end of their work
    stop_grace_period: 30s
  a: { <<: *voter, environment: { <<: *cluster, SEAFOAM_NAME: a }, volumes: ["state-a:/var/lib/seafoam"] }
  b: { <<: *voter, environment: { <<: *cluster, SEAFOAM_NAME: b }, volumes: ["state-b:/var/lib/seafoam"] }
  c: { <<: *voter, environment: { <<: *cluster, SEAFOAM_NAME: c }, volumes: ["state-c:/var/lib/seafoam"] }

volumes: { state-a: {}, state-b: {}, state-c: {} } # Compose would read a single letter as a drive of Windows
