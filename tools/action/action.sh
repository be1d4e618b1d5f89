#!/usr/bin/env bash
# The steps of the GitHub Action in action.yml. `cargo xtask dist` tests them.
set -euo pipefail
prefix=$RUNNER_TEMP/splitbrain

prepare() {
    if [ "$(uname -s)" != Linux ]; then
        echo "::error::splitbrain's simulator needs a Linux runner, such as ubuntu-latest."
        exit 3
    fi
    # Only change this setting on a runner that is discarded after the job.
    if [ "${RUNNER_ENVIRONMENT:-}" = github-hosted ]; then
        sudo sysctl --ignore kernel.apparmor_restrict_unprivileged_userns=0 ||
            echo "::warning::Failed to enable user namespaces, which the simulator needs."
    fi
    cd "$GITHUB_ACTION_PATH"
    hash=$({
        getconf GNU_LIBC_VERSION
        find Cargo.* course crates demos/scenarios demos/shop docs guide nodes -type f \
            -exec sha256sum {} + | sort
    } | sha256sum)
    # Each job and file has its own results, because a cache entry cannot be updated.
    test_hash=$(echo "${GITHUB_JOB:-} ${FILE:-}" | sha256sum)
    {
        echo "key=splitbrain-$(uname -m)-${hash::20}"
        echo "results=${XDG_CACHE_HOME:-$HOME/.cache}/splitbrain"
        echo "results-prefix=splitbrain-results-$(uname -m)-${hash::20}-${test_hash::8}-"
    } >>"$GITHUB_OUTPUT"
}

install_splitbrain() {
    mkdir -p "$prefix/bin"
    if [ -n "$ARCHIVE" ]; then
        tar -xz --strip-components=1 -C "$prefix/bin" <"$ARCHIVE"
    elif [ ! -x "$prefix/bin/splitbrain" ]; then
        # Leave the user's project, whose rust-toolchain.toml may pin an older Rust.
        cd "$GITHUB_ACTION_PATH"
        cargo install --locked --path crates/cli --root "$prefix" --target-dir "$prefix/build"
    fi
    "$prefix/bin/splitbrain" --version
    echo "$prefix/bin" >>"$GITHUB_PATH"
}

run_test() {
    local options status=0
    read -ra options <<<"${ARGS//$'\n'/ }"
    touch "$prefix/started"
    "$prefix/bin/splitbrain" sim "$FILE" "${options[@]}" || status=$?
    echo "exit-code=$status" >>"$GITHUB_OUTPUT"
    if [ -d .splitbrain/runs ]; then
        find .splitbrain/runs -name bug-report.md -newer "$prefix/started" \
            -exec cat {} \; -printf '\n' >>"$GITHUB_STEP_SUMMARY"
    fi
    return "$status"
}

case $1 in
prepare) prepare ;;
install) install_splitbrain ;;
test) run_test ;;
esac
