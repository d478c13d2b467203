name: Acceptance

# The hosted runner itself becomes a cluster of one node, with the published packages and images.
on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # With musl, like a release, so that the program runs on every Ubuntu.
  build:
    strategy:
      fail-fast: false
      matrix:
        arch: [amd64, arm64]
    runs-on: ubuntu-24.04${{ matrix.arch == 'arm64' && '-arm' || '' }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: |
          sudo apt-get update
          sudo apt-get install --yes musl-tools
          target=$(uname -m)-unknown-linux-musl
          rustup target add "$target"
          TARGET_CC=musl-gcc cargo build --release --locked --target "$target"
          cp "target/$target/release/kbootstrap" .
      - uses: actions/upload-artifact@v6
        with:
          name: kbootstrap-${{ matrix.arch }}
          path: kbootstrap
          retention-days: 1

  downloads:
    name: Downloads of ${{ matrix.minor }} with ${{ matrix.source }}
    needs: build
    strategy:
      fail-fast: false
      matrix:
        minor: ["1.30", "1.31", "1.32", "1.33", "1.34", "1.35", "1.36", "1.37"]
        source: [packages, files]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: kbootstrap-amd64
      - run: chmod +x kbootstrap
      - run: .github/workflows/check-downloads ./kbootstrap "$MINOR" "$SOURCE"
        env:
          MINOR: ${{ matrix.minor }}
          SOURCE: ${{ matrix.source }}

  test:
    name: Ubuntu ${{ matrix.ubuntu }}, ${{ matrix.arch }}, ${{ matrix.kubernetes }} Kubernetes, ${{ matrix.runtime }}, ${{ matrix.source }}
    needs: build
    strategy:
      fail-fast: false
      matrix:
        # GitHub retires 22.04 on 2027-04-17 (actions/runner-images#14254). Remove it then.
        ubuntu: ["22.04", "24.04", "26.04"]
        arch: [amd64, arm64]
        kubernetes: [oldest, newest]
        runtime: [containerd, docker]
        # The default is packages, and release files while the key of pkgs.k8s.io has expired.
        source: [default, files]
        exclude:
          - { ubuntu: "22.04", source: files }
          - { ubuntu: "26.04", source: files }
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
          if [ "$SOURCE" = files ]; then printf '\n[repository]\nsource = "files"\n' >> kbootstrap.toml; fi
        env:
          VERSION: ${{ matrix.kubernetes == 'oldest' && '1.30' || '' }}
          RUNTIME: ${{ matrix.runtime }}
          SOURCE: ${{ matrix.source }}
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
          name: logs-${{ matrix.ubuntu }}-${{ matrix.arch }}-${{ matrix.kubernetes }}-${{ matrix.runtime }}-${{ matrix.source }}
          path: ${{ runner.temp }}/*.log
