#!/usr/bin/env bash
# Compares the CPU time of the race trials on an empty table and on one with a million rows.
# Usage: tools/benches/large-tables.sh PROGRAM [postgres|mariadb|sqlite]...
set -euo pipefail

program=$(realpath "$1")
shift
databases=("$@")
((${#databases[@]})) || databases=(postgres mariadb sqlite)
service=$(realpath "$(dirname "$0")/../../crates/cli/tests/machines/databases/box_office.py")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export XDG_CACHE_HOME=$work/cache

write_system() {
    local database=$1 rows=$2 url='{db}'
    [ "$database" != sqlite ] || url=venue.db
    cat <<END
env = { FIXED = "1", OTHER_ROWS = "10", DATABASE = "$url" }
$([ "$database" = sqlite ] || echo "machines.db = '$database'")
machines.app = "/usr/bin/python3 $service serve"
setup.seed = "/usr/bin/python3 $service seed $rows"
clients.fan.requests = [{ post = "{app}/ticket/{unique}" }, { post = "{app}/rename/{unique}" }]
END
}

# Prints the CPU seconds of one test, and fails unless the test passes.
measure() {
    local TIMEFORMAT='%U %S'
    { time "$program" sim "$1" --only-races --threads 1 >"$work/report" 2>&1; } 2>"$work/time" ||
        { cat "$work/report" >&2; return 1; }
    awk '{ print $1 + $2 }' "$work/time"
}

median() { sort -n "$1" | sed -n 3p; }

cd "$work"
for database in "${databases[@]}"; do
    # The first test fills the setup cache, and doesn't count.
    for rows in 0 1000000; do
        mkdir "$database-$rows"
        write_system "$database" "$rows" >"$database-$rows/system.toml"
        measure "$database-$rows/system.toml" >/dev/null
    done
    for _ in 1 2 3 4 5; do
        for rows in 0 1000000; do
            measure "$database-$rows/system.toml" >>"$database-$rows.times"
        done
    done
    echo "$database $(median "$database-0.times") $(median "$database-1000000.times")" |
        awk '{ printf "%-9s empty %.2f s   large %.2f s   %.2f times\n", $1, $2, $3, $3 / $2 }'
done
