# shellcheck shell=bash

cd demos/wallet || exit
git init --quiet

expect 1 'ONCE-DUPLICATE' splitbrain sim system.toml --for 10m --junit splitbrain.xml
expect 0 '<failure' cat splitbrain.xml
expect 0 'double-charge' splitbrain replay 1 --keep double-charge
expect 0 '' git add system.regressions
expect 0 'double-charge' git ls-files

expect 0 'passed' splitbrain chaos system.toml --for 1s --junit splitbrain.xml --faults none
expect 0 'failures="0"' cat splitbrain.xml
