# shellcheck shell=bash

expect 0 'paxos' splitbrain explore
expect 0 'split-vote' splitbrain demo list
expect 0 'n1' splitbrain demo split-vote
cp demos/scenarios/split-vote.txt my.txt
expect 0 'n1' splitbrain demo my.txt
