#!/usr/bin/env bash
# Runs the guide's listings under faults, against real PostgreSQL and Redis servers.
#
#     run.sh SPLITBRAIN javascript|rust [SYSTEM...]
#
# Each file in systems/ must pass. It must then fail in the same runs with bugs.patch applied,
# which shows that those runs are enough to catch a mistake.
set -euo pipefail

splitbrain=$(realpath "$1")
language=$2
shift 2
tests=$(realpath "$(dirname "$0")")
root=$(realpath "$tests/../../..")
[ $# -gt 0 ] || set -- $(basename -s .toml "$tests"/systems/*.toml)

# The listings use the demo shop's dependencies, and its `db` and `redis` modules.
install_javascript() {
    cp "$root"/demos/shop/express/{.npmrc,package*.json,db.js,redis.js} .
    npm ci --prefer-offline --no-audit --no-fund --ignore-scripts
    npm run check -- tests/server.js
    echo 'exec node tests/server.js' > server
    chmod +x server
}

install_rust() {
    cp "$root"/demos/shop/axum/{Cargo.*,clippy.toml,src/db.rs,src/redis.rs} .
    sed -i 's|src/main.rs|tests/server.rs|' Cargo.toml
    printf '[lib]\npath = "lib.rs"\n' >> Cargo.toml
    rustfmt --check --edition 2024 tests/server.rs
}

build() {
    [ "$language" = rust ] || return 0
    # The shop's tests have already compiled the dependencies here.
    local target=$root/target/tmp/machines/axum-target
    cargo build --quiet --locked --examples --target-dir "$target"
    cp "$target/debug/examples/shop" server
}

# Prints the value of a `# KEY: VALUE` line in a system's file.
header() {
    sed -n "s/^# $2: //p" "$tests/systems/$1.toml"
}

# Simulates a system, and expects an exit code and some text in the report.
expect() {
    local system=$1 expected=$2 text=$3 status=0
    local log=$system-$expected.log
    cat "$tests/common.toml" "$tests/systems/$system.toml" > "$system.toml"
    "$splitbrain" sim "$system.toml" --shrink 0 $(header "$system" options) > "$log" 2>&1 ||
        status=$?
    if [ $status = "$expected" ] && grep -qF -- "$text" "$log"; then
        echo "✓ $system: $text"
    else
        cat "$log"
        echo "✗ $system: expected exit code $expected and \"$text\" in $PWD"
        failed=1
    fi
}

case $language in
    javascript | rust) work=$root/target/listings/$language ;;
    *) echo "unknown language: $language" >&2 && exit 2 ;;
esac
rm -rf "$work"
mkdir -p "$work"
cd "$work"
cp -r "$tests"/../* .
awk '/^CREATE TABLE/, /;$/' "$root"/guide/src/{idempotent-endpoint,queues}.md > shown.sql
"install_$language"

failed=0
build
for system; do expect "$system" 0 passed; done
echo "With bugs.patch:"
patch --quiet --forward -p1 < "$tests/bugs.patch"
build
for system; do expect "$system" 1 "$(header "$system" "with bugs")"; done
exit $failed
