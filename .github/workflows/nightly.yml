name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    name: Full tests
    uses: ./.github/workflows/full.yml

  # The same tests as in a release, on an image that is built on the runner.
  image:
    name: Image tests
    strategy:
      fail-fast: false
      matrix:
        include:
          - { platform: linux/amd64, script: "test:cluster" }
          - { platform: linux/arm64, script: "test:image" }
    uses: ./.github/workflows/image.yml
    with:
      platform: ${{ matrix.platform }}
      script: ${{ matrix.script }}
