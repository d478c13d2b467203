name: Acceptance

# The hosted runner itself becomes a cluster of one node, with the published packages and images.
on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # On the older Ubuntu, so that the program runs on both.
  build:
    strategy:
      fail-fast: false
      matrix:
        arch: [amd64, arm64]
    runs-on: ubuntu-22.04${{ matrix.arch == 'arm64' && '-arm' || '' }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: cargo build --release --locked
      - uses: actions/upload-artifact@v6
        with:
          name: kbootstrap-${{ matrix.arch }}
          path: target/release/kbootstrap
          retention-days: 1

  test:
    name: Ubuntu ${{ matrix.ubuntu }}, ${{ matrix.arch }}, ${{ matrix.kubernetes }} Kubernetes, ${{ matrix.runtime }}
    needs: build
    strategy:
      fail-fast: false
      matrix:
        ubuntu: ["22.04", "24.04"]
        arch: [amd64, arm64]
        kubernetes: [oldest, newest]
        runtime: [containerd, docker]
    runs-on: ubuntu-${{ matrix.ubuntu }}${{ matrix.arch == 'arm64' && '-arm' || '' }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: kbootstrap-${{ matrix.arch }}
      - run: .github/workflows/prepare-runner
      # Without --kubernetes, `init` takes the newest version.
      - name: Write the inventory
        run: |
          chmod +x kbootstrap
          link=$(ip -json -4 route show default | jq -r '.[0].dev')
          address=$(ip -json -4 address show dev "$link" | jq -r '.[0].addr_info[0].local')
          ./kbootstrap init --name acceptance --key ~/.ssh/acceptance --accept-new-host-keys ${VERSION:+--kubernetes "$VERSION"} \
            "acceptance@$address"
          printf '\n[runtime]\nkind = "%s"\n' "$RUNTIME" >> kbootstrap.toml
        env:
          VERSION: ${{ matrix.kubernetes == 'oldest' && '1.30' || '' }}
          RUNTIME: ${{ matrix.runtime }}
      # If the job's own limit ended the test, there would be no table.
      - name: Test
        run: |
          TMPDIR=$RUNNER_TEMP timeout --signal=INT 45m tests/acceptance --yes --kbootstrap ./kbootstrap kbootstrap.toml \
            >> "$GITHUB_STEP_SUMMARY"
      - if: failure()
        run: |
          sudo journalctl --boot --unit 'kube*' --unit 'kbootstrap*' --unit containerd --unit '*docker*' |
            cat > "$RUNNER_TEMP/journal.log"
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs-${{ matrix.ubuntu }}-${{ matrix.arch }}-${{ matrix.kubernetes }}-${{ matrix.runtime }}
          path: ${{ runner.temp }}/*.log
