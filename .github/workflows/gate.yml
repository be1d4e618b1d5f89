# Runs every CI job, with one machine for each group of jobs. The release workflow calls it.
name: gate
on:
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    outputs:
      groups: ${{ steps.list.outputs.groups }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      - id: list
        run: |
          groups=$(cargo xtask ci --list)
          echo "groups=${groups//$'\n'/}" >> "$GITHUB_OUTPUT"

  group:
    name: ${{ matrix.group }}
    needs: list
    runs-on: ubuntu-24.04
    # The ARM64 virtual machine is built from Debian's packages.
    container: ${{ matrix.group == 'aarch64' && 'rust:1-bookworm' || '' }}
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(needs.list.outputs.groups) }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # with the last release
      - uses: ./.github/actions/rust
      - run: .ci/install
      - run: cargo xtask ci --catch-up --full "$GROUP"
        env:
          GROUP: ${{ matrix.group }}

  # The action, compiled from source, must find the wallet's bug on both architectures.
  action:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: sudo apt-get update -q && sudo apt-get install -q -y postgresql python3-psycopg2
      - id: wallet
        uses: ./
        continue-on-error: true
        with:
          file: demos/wallet/system.toml
      - run: test "$CODE" = 1
        env:
          CODE: ${{ steps.wallet.outputs.exit-code }}
