# shellcheck shell=bash

expect 0 '' splitbrain init lab
cd lab || exit

start 'Serving HTTP' python3 -u -m http.server --bind 127.0.0.1 24210
start '24200' splitbrain serve overload --backend localhost:24210 --port 24200
expect 0 'Cargo.toml' curl --silent --fail --noproxy '*' http://127.0.0.1:24200/
