# shellcheck shell=bash

expect 1 'LIN-' splitbrain sim abd/ack-before-sync
