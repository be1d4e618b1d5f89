# shellcheck shell=bash

# Fetches the address that the latest command printed, and then stops that command.
opens() {
    expect 0 '<html' curl --silent --fail --location --noproxy '*' \
        "$(grep -om1 'http://[^ ]*' "$OUTPUT")"
    stop
}

start 'http://' splitbrain view
opens
start 'http://' splitbrain view raft
opens
start 'http://' splitbrain demo figure-8 --view
opens

expect 0 '' splitbrain convert .splitbrain/runs/latest/history.jsonl --to edn -o history.edn
start 'http://' splitbrain view history.edn
opens
start 'http://' splitbrain check history.edn --view
opens

start 'http://' splitbrain view manual
opens

expect 0 '# Install' splitbrain view start/install
expect 0 'Request lists' splitbrain view reference/clients
