name: Test

on:
  pull_request:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  tier:
    name: ${{ matrix.tier }}
    strategy:
      fail-fast: false
      matrix:
        tier: [format, lint, shell, python, go, actions, doc, unit, it, deny]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      # Each new version of Rust has new lints, and `lint` allows no warning.
      - run: |
          rustup toolchain install "$RUST" --profile minimal --component clippy,rustfmt --no-self-update
          rustup default "$RUST"
        env:
          RUST: 1.95.0
      # As root, because some tests run scripts for nodes.
      - run: sudo env "PATH=$PATH" "HOME=$HOME" tests/run "$TIER"
        env:
          TIER: ${{ matrix.tier }}

  # Real clusters, only when started by hand: CONTRIBUTING.md says what the runner needs.
  e2e:
    if: github.event_name == 'workflow_dispatch'
    runs-on: [self-hosted, kbootstrap-lab]
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: tests/run sshd
      - run: tests/run e2e
