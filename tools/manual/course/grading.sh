# shellcheck shell=bash

export GIT_AUTHOR_NAME=Ann GIT_AUTHOR_EMAIL=ann@example.org
export GIT_COMMITTER_NAME=Ann GIT_COMMITTER_EMAIL=ann@example.org

expect 0 '' splitbrain init lab
cd lab || exit
expect 0 'blank page' splitbrain reset --blank
cp "$CLONE/course/echo/solution.rs" exercises/echo/echo.rs
expect 0 'correct' splitbrain check echo

expect 0 '1 exercise' splitbrain report --author Ann --splitbrain-url https://example.org/s.git \
    --assistants "One explained compiler errors."
expect 0 'example.org/s.git' cat .github/workflows/verify.yml
expect 0 '' git init
expect 0 '' git add -A
expect 0 'report.html' git commit -m "Add my portfolio"

git clone --quiet . ../clone
expect 0 'echo' splitbrain verify ../clone
(cd ../clone && splitbrain init . >/dev/null && test -e exercises/broadcast/README.md)

expect 0 '"echo"' splitbrain grade echo --json --salt autumn
expect 1 'broadcast' splitbrain grade echo broadcast
expect 1 'store-log' splitbrain grade store
expect 2 'not repeated' splitbrain grade shop

# A replicated store has other scenarios than the first stage, which the `commands` job exports.
expect 0 '' splitbrain adopt storage
expect 0 '' splitbrain adopt one-group
expect 0 'Exported' splitbrain report --export ../tinystore --author Ann
cd ../tinystore || exit

page=$PWD/splitbrain/report/index.html
expect 0 '2 scenarios run' node "$CLONE/crates/viewer/tests/web/exported-demo.js" "$page"

# An optimized build would take minutes longer.
export CARGO_TARGET_DIR=$CLONE/target/manual CARGO_PROFILE_RELEASE_OPT_LEVEL=0
expect 0 'test result: ok' cargo test
start 'is the leader' cargo run --release -- --port 24100
expect 0 'OK' redis-cli -p 24100 set greeting hello
