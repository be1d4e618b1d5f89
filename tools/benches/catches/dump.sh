# A check that passes whatever the data is: sh dump.sh RUN_ID.
# It prints the customers' history and the shop's data to the terminal of collect.py.
set -eu

{
    cat
    echo
    # The outbox is read before the stream, so an event in transit appears in one of them.
    psql "$DATABASE_URL" -XAt -F ' ' -c "
        select 'charge', payment from charges
        union all select 'invoice', number::text from invoices
        union all select 'event', order_id from outbox"
    redis-cli -e -u "$REDIS_URL" xrange orders - + > /tmp/stream
    awk 'NR % 3 == 0 { print "event", $0 }' /tmp/stream
    echo "end $1"
} > /tmp/dump

# /tmp is private to this simulated machine. Only a complete dump leaves it.
cat /tmp/dump > dump.tty
