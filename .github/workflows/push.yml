name: push
on:
  push:
    branches: ['**']
  pull_request:
permissions:
  contents: read
concurrency:
  group: push-${{ github.ref }}
  cancel-in-progress: true
jobs:
  ci:
    strategy:
      fail-fast: false
      matrix:
        # Users compile nodes with whatever Rust they have. Beta warns weeks before they get it.
        rust: ['', stable, beta]
    continue-on-error: ${{ matrix.rust != '' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # with the commits in .ci/passed
      - uses: ./.github/actions/rust
        with:
          version: ${{ matrix.rust }}
      # The aarch64 jobs need Debian. gate.yml runs them in a container.
      - run: .ci/run --except=aarch64
