#!/bin/bash
# Drops root, and on the first start creates the database with a temporary server.
set -euo pipefail

if [ "$(id -u)" = 0 ]; then
    chown postgres "$PGDATA"
    exec gosu postgres "$0" "$@"
fi
if [ ! -s "$PGDATA/PG_VERSION" ]; then
    export PGUSER=${POSTGRES_USER:-postgres}
    database=${POSTGRES_DB:-$PGUSER}
    read -ra options <<<"${POSTGRES_INITDB_ARGS:-}"
    initdb --username="$PGUSER" --pwfile=<(echo "${POSTGRES_PASSWORD:-unused}") "${options[@]}"
    echo "host all all all ${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}" >>"$PGDATA/pg_hba.conf"
    echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
    pg_ctl start --options="-c listen_addresses=''"
    [ "$database" = postgres ] || createdb "$database"
    shopt -s nullglob
    for script in /docker-entrypoint-initdb.d/*.sql; do
        psql -v ON_ERROR_STOP=1 -f "$script" "$database"
    done
    pg_ctl stop
fi
exec "$@"
