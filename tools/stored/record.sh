#!/usr/bin/env bash
# Records the files that a release writes, as VERSION.tar.xz beside this script. See README.md.
#
# Usage: record.sh VERSION PROGRAM
# Run it in the root of the release's checkout. PROGRAM is the release's `splitbrain`.
set -euo pipefail

# Runs splitbrain, which must exit with the given code.
expect() {
    local expected=$1 actual=0
    shift

    echo "\$ splitbrain $*"
    "$program" "$@" || actual=$?
    if [ "$actual" != "$expected" ]; then
        echo "record.sh: expected exit code $expected, but got $actual" >&2
        exit 1
    fi
}

# Prints a reference solution without the markers that derive the starter code from it.
unmarked() {
    sed -E '/^\s*\/\/[<>|]/d; s/ \/\/<\S*$//' "$1"
}

solve() {
    unmarked "$checkout/course/$1/solution.rs" > "exercises/$1/${1//-/_}.rs"
}

# Solves the store's modules whose paths start with the given prefix.
solve_store() {
    local solution=$checkout/course/store/solution file

    while read -r file; do
        mkdir -p "store/$(dirname "$file")"
        unmarked "$solution/$file" > "store/$file"
    done < <(cd "$solution" && find src -type f -path "$1*")
}

record_portfolio() {
    solve_store src/log
    expect 0 check store-log

    solve echo
    expect 0 check echo

    # A failure and its fix make an entry in the bug fix journal.
    echo "// My first attempt." >> exercises/unique-ids/unique_ids.rs
    expect 1 check unique-ids
    solve unique-ids
    expect 0 check unique-ids

    expect 0 report

    git init --quiet
    git add --all
    git checkout-index --all --prefix=../portfolio/
    rm -rf .git
}

# The learner goes on after the report, which would otherwise grade all of this.
record_later_work() {
    local exercise

    solve_store src/
    expect 0 check store-log
    expect 0 check store-machine

    echo "// My first attempt." >> exercises/broadcast/broadcast.rs
    expect 1 check broadcast

    for exercise in exercises/*/; do
        exercise=$(basename "$exercise")
        [ "$exercise" = broadcast ] || solve "$exercise"
    done
}

record_shift() {
    expect 0 watch shift --seed 1000001 --language javascript <<'END'
note The pager went off.
wait 1s
redis-cli ping
quit
END
}

record_lab() {
    expect 0 init lab
    (cd lab; record_portfolio; record_later_work; record_shift)
}

record_node() {
    expect 1 sim primary-backup
    expect 1 campaign primary-backup --seeds 0..20 --out campaign
    expect 1 explore paxos/own-value
    expect 0 compare abd --seeds 0..20 --save baseline.json
}

record_wallet() {
    cp "$checkout"/demos/wallet/{app.py,client.py,schema.sql,system.toml} .
    sed 's/id text not null/id text primary key/' schema.sql > schema.sql.fixed
    sed 's/values (%s, %s)/& on conflict do nothing/; s/sql.execute("update/if sql.rowcount: &/' \
        app.py > app.py.fixed

    expect 1 sim system.toml --faults lost-answer
    expect 0 replay --keep lost-answer
    record_campaign
}

# A campaign runs at least twelve seeds, so it gets a system that is much cheaper than the wallet.
record_campaign() {
    cat > retry.toml <<'END'
machines.db = "redis"
clients.client = "until redis-cli -h {db.host} rpush ids a; do :; done"
checks.once = { run = "test $(redis-cli -h {db.host} llen ids) = 1", within = "100ms" }
END

    expect 1 campaign retry.toml --faults lost-answer --runs 12 --shrink 0 --out campaign
}

record_race() {
    cp "$checkout"/demos/races/{app.py,schema.sql,system.toml} .
    sed 's/from carts where id = %s/& for update/' app.py > app.py.fixed

    expect 1 sim system.toml --only-races
    expect 0 replay --keep race
}

record_backup() {
    expect 0 backup backup --from 127.0.0.1:29301
}

record_servers() {
    local peers=n1=127.0.0.1:29301,n2=127.0.0.1:29302,n3=127.0.0.1:29303 name

    for name in n1 n2 n3; do
        "$program" serve raft --data . --id "$name" --peers "$peers" &
    done
    trap 'jobs -p | xargs -r kill; wait' EXIT

    for _ in {1..60}; do
        [ "$(redis-cli -p 29301 set gone soon)" = OK ] && break
        sleep 1
    done
    printf '%s\n' 'set name Ann' 'append name ette' 'incr count' 'incr count' 'del gone' |
        redis-cli -e -p 29301

    record_backup
}

# Removes build output, and large files that splitbrain generates again or never reads.
trim() {
    find . -depth \( -name target -o -name node_modules -o -name __pycache__ \) -exec rm -rf {} +
    find . -path '*/.splitbrain/library/*' -type f ! -name Cargo.toml ! -name fingerprint -delete
    find lab/exercises lab/store lab/shop -type f \( -name '*.md' -o -name '*.svg' \) \
        ! -name DESIGN.md -delete
    find . -path '*/runs/*' -name '*.svg' -delete
    find . -type d -empty -delete
}

# Replaces this computer's paths with ones that exist nowhere, as after a move to another computer.
hide_paths() {
    local cache=${XDG_CACHE_HOME:-$HOME/.cache} path

    for path in "$PWD" "$checkout" "$cache" "$program"; do
        { grep -rlIF "$path" . || true; } | xargs -r sed -i "s#$path#/recorded#g"
    done

    if grep -rlF -e "$PWD" -e "$checkout" -e "$cache" -e "$HOME/" .; then
        echo "record.sh: these files still name a path of this computer" >&2
        exit 1
    fi
}

pack() {
    trim
    hide_paths
    tar --create --xz --sort=name --owner=0 --group=0 --numeric-owner --file="$1" -- *
}

main() {
    if [ $# != 2 ] || [ ! -d course ]; then
        echo "usage: record.sh VERSION PROGRAM, in the root of the release's checkout" >&2
        exit 3
    fi

    local archive part
    archive=$(realpath "$(dirname "$0")")/$1.tar.xz
    program=$(realpath --canonicalize-existing "$2")
    checkout=$PWD

    scratch=$(mktemp -d)
    trap 'rm -rf "$scratch"' EXIT
    cd "$scratch"

    record_lab
    for part in node wallet race servers; do
        mkdir "$part"
        (cd "$part"; "record_$part")
    done

    pack "$archive"
    echo "Recorded $archive."
}

main "$@"
