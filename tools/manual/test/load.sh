# shellcheck shell=bash

expect 0 'capacity' splitbrain sim abd --sweep
