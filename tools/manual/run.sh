#!/usr/bin/env bash
# Runs the script of one page of the manual: see "The manual" in docs/internals/tests.md.
#
# `cargo xtask manual` starts it in the directory in which the page's `console` blocks ended, with
# splitbrain on PATH. CLONE is the repository, and PAGE is the page's file.
set -euo pipefail

# A server may have to be compiled first.
PATIENCE_S=${PATIENCE_S:-600}

logs=$(mktemp -d)
# The output of the latest `expect` or `start`.
OUTPUT=
servers=()
failures=0
trap 'stop; rm -rf "$logs"' EXIT

# Goes on, so that one run reports every command that is wrong.
fail() {
    tail -n 40 "$OUTPUT"
    echo "✗ $*"
    failures=$((failures + 1))
}

# expect STATUS 'TEXT' COMMAND...: the command must exit with this status, and print this text.
expect() {
    local expected=$1 text=$2 status=0 begin=$SECONDS
    shift 2
    OUTPUT=$(mktemp "$logs/XXXXXX")
    "$@" >"$OUTPUT" 2>&1 || status=$?
    echo "\$ $*   ($((SECONDS - begin)) s)"
    if [ "$status" != "$expected" ]; then
        fail "the exit status is $status instead of $expected"
    else
        printed "$text"
    fi
}

# start 'TEXT' COMMAND...: the command must print this text, and then runs until `stop`.
start() {
    local text=$1 begin=$SECONDS
    shift
    OUTPUT=$(mktemp "$logs/XXXXXX")
    "$@" >"$OUTPUT" 2>&1 &
    servers+=($!)
    while kill -0 $! 2>/dev/null && ((SECONDS - begin < PATIENCE_S)); do
        has_printed "$text" && break
        sleep 0.1
    done
    echo "\$ $* &   ($((SECONDS - begin)) s)"
    printed "$text"
}

# stop: each started command must end after one signal.
stop() {
    for server in "${servers[@]}"; do
        kill "$server" 2>/dev/null || true
        if ! timeout 30 tail --pid="$server" --sleep-interval=0.1 --follow /dev/null; then
            fail "a command is still running 30 seconds after SIGTERM"
            kill -KILL "$server"
        fi
        wait "$server" || true
    done
    servers=()
}

# printed 'TEXT': the latest command must have printed this text too.
printed() {
    has_printed "$1" || fail "the output lacks '$1'"
}

has_printed() {
    [[ $(<"$OUTPUT") == *"$1"* ]]
}

# listing LANGUAGE N: prints the page's Nth code block in this language.
listing() {
    awk -v fence="\`\`\`$1" -v wanted="$2" '
        /^```/ { is_inside = ($0 == fence && ++count == wanted); next }
        is_inside
        END { exit count < wanted }' "$PAGE"
}

# shellcheck source=/dev/null
source "$1"
stop
((failures == 0))
