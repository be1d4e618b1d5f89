# shellcheck shell=bash

expect 0 '' splitbrain convert 1 --to python -o reproduce.py
expect 0 '--sql' python3 reproduce.py --help
expect 0 'system.toml' splitbrain replay 1 --accept "Support refunds these."
expect 0 'Support refunds these.' cat demos/races/system.toml
