name: Image tests

on:
  workflow_call:
    inputs:
      image:
        description: An image on ghcr.io. Without one, the checkout is built.
        type: string
        default: ""
      platform:
        type: string
        default: linux/amd64
      script:
        description: test:cluster, or its part test:image.
        type: string
        default: test:image

jobs:
  tests:
    name: ${{ inputs.platform }}
    runs-on: ${{ inputs.platform == 'linux/arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # The upgrade test builds an earlier release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
          package-manager-cache: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
          cache-dependency-path: test/support/real/*/go.sum
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - if: inputs.image != ''
        uses: docker/login-action@4907a6ddec9925e35a0a9e82d7399ccc52663121 # v4.1.0
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends age
      - run: npm ci
      # The runner has cgroup v2, on which the tests cannot start a node of their own.
      - name: Start kind
        run: |
          go install sigs.k8s.io/kind@v0.33.0
          kind create cluster --kubeconfig "$RUNNER_TEMP/kind.yaml" --wait 5m --config - <<END
          kind: Cluster
          apiVersion: kind.x-k8s.io/v1alpha4
          networking: { ipFamily: dual }
          END
      - run: npm run "$SCRIPT"
        env:
          SCRIPT: ${{ inputs.script }}
          LOCKSTEP_TEST_IMAGE: ${{ inputs.image }}
          LOCKSTEP_TEST_CLUSTER: ${{ runner.temp }}/kind.yaml
          LOCKSTEP_TEST_LOAD_IMAGE: kind load image-archive
