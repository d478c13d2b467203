name: Advisories

# Apart from the tests, so that a new advisory doesn't fail pull requests that have nothing to do with it.
on:
  pull_request:
    paths: [Cargo.lock, deny.toml]
  push:
    branches: [main]
    paths: [Cargo.lock, deny.toml]
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: cargo install --quiet --locked cargo-deny@0.20.2
      - run: cargo deny check advisories
