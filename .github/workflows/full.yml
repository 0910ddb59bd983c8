name: Full tests

on:
  workflow_call:

jobs:
  tests:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: Everything, and the soak
            script: test:full
            kubernetes: ""
          - name: Kubernetes 1.22
            script: test:real -- --project e2e-full
            kubernetes: "1.22"
          - name: Kubernetes 1.37
            script: test:real -- --project e2e-full
            kubernetes: "1.37"
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # The tests expect Debian. The tests kill processes, which --init reaps.
    container:
      image: node:26-bookworm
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
          go-version: "1.27"
          cache-dependency-path: test/support/real/*/go.sum
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - name: Install the Debian packages
        run: |
          apt-get update
          apt-get install -y --no-install-recommends age chromium docker-registry git gnupg libjemalloc2 openssh-client openssh-server openssl prometheus
        env:
          DEBIAN_FRONTEND: noninteractive
      - run: npm ci
      - run: npm run ${{ matrix.script }}
        env:
          LOCKSTEP_JUDGE_GITHUB: "1"
          LOCKSTEP_TEST_KUBERNETES: ${{ matrix.kubernetes }}
