# Repeats the milestones that have passed, and then searches for more bugs. It needs the Git
# repository that you installed splitbrain from: run 'splitbrain report --splitbrain-url URL'.
name: faults
on: [push, pull_request]
permissions:
  contents: read
jobs:
  faults:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    env:
      SPLITBRAIN_URL: ${{ vars.SPLITBRAIN_URL }}
    steps:
      - uses: actions/checkout@v4
      - run: rustup update stable
      - run: cargo install --locked --git "${SPLITBRAIN_URL:?set this repository variable}" splitbrain-cli
      # Simulated machines need user namespaces.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: splitbrain check --all
      # The search uses every fault, so it waits for the milestones that teach them.
      - run: |
          if grep -q '^\[passed.partitions\]' milestones/progress.toml; then
            splitbrain sim system.toml --for 5m
          fi
