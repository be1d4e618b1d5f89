# shellcheck shell=bash

expect 0 '' splitbrain replay --at 5 <<<'psql -c "table charges"'
printed '(1 row)'
expect 0 '(1 row)' splitbrain replay --at 5 -- psql -c 'select * from charges'

start 'ONCE-DUPLICATE' splitbrain replay 1 --watch
stop
expect 0 'double-charge' splitbrain replay 1 --keep double-charge
