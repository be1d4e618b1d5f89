# 'splitbrain report' replaces this file, unless you delete this line.
name: verify
on: [push, pull_request]
permissions:
  contents: read
jobs:
  verify:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    env:
      SPLITBRAIN_URL: ${{ vars.SPLITBRAIN_URL }}
    steps:
      - uses: actions/checkout@v4
      - run: rustup update stable
      - run: cargo install --locked --git "${SPLITBRAIN_URL:?run splitbrain report --splitbrain-url URL}" splitbrain-cli
      - run: splitbrain verify .
