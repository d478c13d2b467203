name: Tools
description: Installs Go, Trivy and crane

runs:
  using: composite
  steps:
    # The newest release, because the scan also covers Go's standard library.
    - uses: actions/setup-go@v6
      with:
        go-version: stable
        cache: false
    # GitHub's Ubuntu runners come with conda.
    - shell: bash
      run: |
        "$CONDA/bin/conda" create --quiet --yes --override-channels --channel conda-forge \
          --prefix "$RUNNER_TEMP/tools" --file tools.txt
        echo "$RUNNER_TEMP/tools/bin" >> "$GITHUB_PATH"
