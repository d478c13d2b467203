name: Pipeline

on:
  pull_request:
  push:
    branches: [main]
    # Argo CD applies these itself. So reverting a deployment doesn't build the same image again.
    paths-ignore: [chart/**]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    if: github.ref != 'refs/heads/main'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/tools
      - run: ./pipeline check

  publish:
    if: github.ref == 'refs/heads/main'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      packages: write # the image
    outputs:
      image: ${{ steps.publish.outputs.image }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/tools
      - run: crane auth login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - id: publish
        run: |
          image=$(./pipeline publish "ghcr.io/${GITHUB_REPOSITORY,,}")
          echo "image=$image" >> "$GITHUB_OUTPUT"
          echo "Published \`$image\`" >> "$GITHUB_STEP_SUMMARY"

  deploy:
    needs: publish
    # Waits for an approval only if this environment has required reviewers, in the repository's settings.
    environment: production
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: write # the commit with the digest
    steps:
      - uses: actions/checkout@v6
        with:
          # For a protected branch. Without this secret, Git uses the job's token.
          ssh-key: ${{ secrets.DEPLOY_KEY }}
      - run: |
          git config user.name 'github-actions[bot]'
          git config user.email '41898282+github-actions[bot]@users.noreply.github.com'
          ./pipeline deploy "$IMAGE"
        env:
          IMAGE: ${{ needs.publish.outputs.image }}
