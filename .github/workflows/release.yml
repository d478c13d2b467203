name: Release

# A tag publishes a release. Started by hand, this only builds and tries the programs.
on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    name: ${{ matrix.target }}
    strategy:
      matrix:
        include:
          - { target: x86_64-unknown-linux-musl, runner: ubuntu-24.04 }
          - { target: aarch64-unknown-linux-musl, runner: ubuntu-24.04-arm }
          - { target: x86_64-apple-darwin, runner: macos-15-intel }
          - { target: aarch64-apple-darwin, runner: macos-15 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    env:
      TARGET: ${{ matrix.target }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      # For the C code of ring.
      - if: runner.os == 'Linux'
        run: |
          sudo apt-get update
          sudo apt-get install --yes musl-tools
          echo TARGET_CC=musl-gcc >> "$GITHUB_ENV"
      - run: |
          rustup target add "$TARGET"
          # Alerts link to the docs.
          export KBOOTSTRAP_DOCS="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs"
          cargo build --release --locked --target "$TARGET"
          "target/$TARGET/release/kbootstrap" version
          "target/$TARGET/release/kbootstrap" man man
          tar -czf "kbootstrap-$TARGET.tar.gz" LICENSE man -C "target/$TARGET/release" kbootstrap
      - name: Build the Debian package, and try it in a container image
        if: runner.os == 'Linux'
        run: |
          .github/packaging/deb "target/$TARGET/release/kbootstrap"
          dpkg-deb --extract kbootstrap_*.deb "$(dpkg --print-architecture)"
          docker build --tag kbootstrap --file .github/packaging/Dockerfile .
          docker run --rm kbootstrap kbootstrap version
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.target }}
          path: |
            kbootstrap-*.tar.gz
            kbootstrap_*.deb
          if-no-files-found: error

  publish:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write # the release
      packages: write # the container image
      id-token: write # the signature of the provenance
      attestations: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          path: dist
          merge-multiple: true
      # Fails unless Cargo.toml has the version of the tag, and CHANGELOG.md a section for it.
      - name: Write the release notes
        run: |
          version=${GITHUB_REF_NAME#v}
          grep -xF "version = \"$version\"" Cargo.toml
          awk -v version="$version" '/^## / { wanted = $2 == version; next } wanted' CHANGELOG.md > notes.md
          grep . notes.md
          image=ghcr.io/${GITHUB_REPOSITORY,,}:$GITHUB_REF_NAME
          cat >> notes.md <<END

          ### Install

              curl -fsSL https://github.com/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME/install.sh | sh

          There are also Debian packages below, and a container image: \`$image\`

          To verify that a file was built from this repository: \`gh attestation verify FILE --repo $GITHUB_REPOSITORY\`
          For the image, \`FILE\` is \`oci://$image\`.
          END
      - run: .github/packaging/release "$GITHUB_REPOSITORY" "$GITHUB_REF_NAME" dist
      - name: Publish the container image
        id: image
        run: |
          dpkg-deb --extract dist/kbootstrap_amd64.deb amd64
          dpkg-deb --extract dist/kbootstrap_arm64.deb arm64
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          docker buildx create --use
          docker buildx build --platform linux/amd64,linux/arm64 --file .github/packaging/Dockerfile --metadata-file image.json \
            --tag "ghcr.io/${GITHUB_REPOSITORY,,}:$GITHUB_REF_NAME" --push .
          jq -r '"digest=" + .["containerimage.digest"]' image.json >> "$GITHUB_OUTPUT"
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: actions/attest@v4
        with:
          subject-name: ghcr.io/${{ github.repository }}
          subject-digest: ${{ steps.image.outputs.digest }}
      - uses: actions/attest@v4
        with:
          subject-path: dist/*
      - run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --notes-file notes.md --prerelease="$PRERELEASE"
        env:
          GH_TOKEN: ${{ github.token }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
