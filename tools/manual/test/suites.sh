# shellcheck shell=bash

expect 0 'every kind of write' splitbrain init demos/races/tests.toml --record --check -- \
    python3 demos/races/test_shop.py
expect 0 'SKILL.md' splitbrain init demos/races/tests.toml --skill
