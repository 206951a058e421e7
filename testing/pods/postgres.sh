#!/bin/sh
# The entry point of the substitute for postgres:17, with the features that the examples use.
set -eu

if [ ! -e "$PGDATA/PG_VERSION" ]; then
  initdb --username=postgres --no-sync
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
  echo "ALTER ROLE postgres PASSWORD '$POSTGRES_PASSWORD'" | postgres --single postgres
  for script in /docker-entrypoint-initdb.d/*.sql; do
    [ ! -e "$script" ] || postgres --single postgres <"$script"
  done
fi
exec postgres -h '*' -k ''
