name: Checks

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

concurrency:
  group: checks-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  tests:
    name: ${{ matrix.kubernetes && format('Kubernetes {0}', matrix.kubernetes) || format('All checks on Node {0}', matrix.node) }}
    strategy:
      fail-fast: false
      matrix:
        # The default version runs every check, and the others only the real-server suites.
        kubernetes: ["", "1.22", "1.37"]
        node: [20]
        include:
          # The Node version of the image.
          - kubernetes: ""
            node: 22
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # .ci/run expects Debian and root. The tests kill processes, which --init reaps.
    container:
      image: node:${{ matrix.node }}-bookworm
      options: --init
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # The upgrade tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Own the checkout, or Git refuses to read it
        run: chown -R "$(id -u):$(id -g)" .
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.26"
          cache-dependency-path: test/support/real/*/go.sum
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - if: matrix.kubernetes == ''
        run: .ci/run
      - if: matrix.kubernetes != ''
        name: Real-server suites
        run: |
          apt-get update
          apt-get install -y --no-install-recommends age chromium docker-registry git gnupg openssh-client openssh-server prometheus
          npm ci
          npm run test:real
        env:
          DEBIAN_FRONTEND: noninteractive
          LOCKSTEP_TEST_KUBERNETES: ${{ matrix.kubernetes }}

  image:
    name: Image
    uses: ./.github/workflows/image.yml
