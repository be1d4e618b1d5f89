# Usage: sh -c THIS_SCRIPT SERVER prepare|decode SERVER_ARGUMENTS...
# Runs PostgreSQL in single-user mode, on a copy of its disk.

sql() {
    "$0" --single "$@" -j -F -c exit_on_error=on -c synchronous_commit=local \
        -c default_transaction_read_only=off -c statement_timeout=0 -c search_path= \
        -c DateStyle=ISO -c bytea_output=hex -- "$database" >/dev/null
}

# JSON escapes control characters, so COPY finds nothing to quote.
to_output="to '/tmp/output' (format csv, quote e'\\x01', delimiter e'\\x02', encoding 'UTF8')"
is_user_table="relkind = 'r' and c.oid >= 16384"
slot="(select 'splitbrain_' || oid from pg_database where datname = current_database())::name"
tables="select json_build_object('table', json_build_object(
    'name', c.oid::regclass,
    'has_old_rows', relreplident = 'f',
    'altered_by', (select max(xmin::text::int8) from pg_attribute where attrelid = c.oid),
    'key', array(
        select quote_ident(attname) from pg_attribute join pg_constraint on conrelid = attrelid
        where attrelid = c.oid and contype = 'p' and attnum = any(conkey)
            and (relreplident = 'f' or relreplident = 'd' and not condeferrable)
    )
)) from pg_class c where $is_user_table"

# ALTER TABLE would fire the user's event triggers. A database whose changes already have a consumer
# is left alone, because that consumer would notice the difference.
prepare() {
    set -e
    mkdir .splitbrain-rows
    # A container's command may not pass further arguments on to the server.
    if [ -n "${SPLITBRAIN_PGDATA:-}" ]; then
        printf 'wal_level = logical\nmax_replication_slots = 100\n' \
            >>"$SPLITBRAIN_PGDATA/postgresql.auto.conf"
    fi
    database=postgres
    sql "$@" <<END
copy (
    select oid, datname from pg_database where datallowconn and not datistemplate
    order by oid limit $DATABASES_MAX
) to '$PWD/.splitbrain-rows/databases'
END
    while read -r oid database; do
        sql "$@" <<END
update pg_class c set relreplident = 'f'
where $is_user_table
    and not exists (select from pg_publication)
    and not exists (select from pg_replication_slots where database = current_database());

select pg_create_logical_replication_slot($slot, 'test_decoding');

copy ($tables) $to_output
END
        mv /tmp/output ".splitbrain-rows/$oid"
    done <.splitbrain-rows/databases
}

# The tables from before the run are printed too, since some may have been renamed or dropped.
decode() {
    while read -r oid database; do
        sql "$@" <<END || continue
copy ($tables union all (
    select case when data like 'COMMIT%' then json_build_object('commit', json_build_object(
        'xid', xid::text::int8,
        'time_us', (extract(epoch from substring(data from 'at (.*).')::timestamptz) * 1e6)::int8
    )) else json_build_object('change', data) end
    from (
        select *, row_number() over (partition by xid::text order by ordinality) as nth
        from pg_logical_slot_peek_changes(
            $slot, null, null, 'include-timestamp', 'on', 'skip-empty-xacts', 'on'
        ) with ordinality
        where data like 'COMMIT%' or data like 'table %' and data not like 'table $IGNORED_SCHEMA.%'
    ) as changes
    where nth <= $CHANGES_MAX or data like 'COMMIT%'
    order by ordinality
)) $to_output
END
        echo '"database"'
        cat ".splitbrain-rows/$oid" /tmp/output
    done <.splitbrain-rows/databases | head -c "$BYTES_MAX"
}

rm -f "${SPLITBRAIN_PGDATA:-data}/postmaster.pid"
"$@"
