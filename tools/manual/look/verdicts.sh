# shellcheck shell=bash

expect 0 '' splitbrain convert latest --to markdown -o demos/wallet/bug-report.md
cd demos/wallet || exit
expect 1 'ONCE-DUPLICATE' splitbrain replay bug-report.md
expect 0 'LIN-LOST-WRITE' splitbrain explain LIN-LOST-WRITE
