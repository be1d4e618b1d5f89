# shellcheck shell=bash

# The unoptimized profile is the quickest to compile.
export CARGO_INSTALL_ROOT=$PWD/installed CARGO_TARGET_DIR=$CLONE/target/manual
program=$CARGO_INSTALL_ROOT/bin/splitbrain
cd "$CLONE" || exit

expect 0 'Installed' cargo install --locked --path crates/cli --profile test
expect 0 '# Install' "$program" view start/install
expect 0 'Removing' cargo uninstall splitbrain-cli

expect 0 'Installed' cargo install --locked --git "file://$CLONE" splitbrain-cli --profile test
expect 0 '# Install' "$program" view start/install
