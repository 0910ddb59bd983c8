name: Release

on:
  push:
    tags: ["v[0-9]*"]
  # A trial run. It pushes and tests the image, but does not tag it, and creates no release.
  workflow_dispatch:

permissions: {}

env:
  # A private repository has attestations only on GitHub Enterprise Cloud, which a workflow cannot detect.
  ATTEST: ${{ !github.event.repository.private || vars.ATTEST == 'true' }}

jobs:
  # Installing npm packages runs their code, so this job can neither publish nor sign.
  files:
    name: Tarball and chart
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
          package-manager-cache: false
      - if: github.event_name == 'push'
        run: .ci/release check-tag "$GITHUB_REF_NAME"
      - run: npm ci
      - run: .ci/release files "$RUNNER_TEMP/files"
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: files
          path: ${{ runner.temp }}/files
          if-no-files-found: error

  checks:
    name: Checks
    needs: files
    permissions:
      contents: read
    uses: ./.github/workflows/checks.yml

  full:
    name: Full tests
    needs: files
    permissions:
      contents: read
    uses: ./.github/workflows/full.yml

  # Pushes the image without a tag, so that it is not pulled before its tests have passed.
  image:
    name: Image
    needs: checks
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    outputs:
      name: ${{ steps.image.outputs.name }}
      version: ${{ steps.image.outputs.version }}
      digest: ${{ steps.push.outputs.digest }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: image
        name: Name the image after the repository, in lower case
        run: |
          echo "name=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_OUTPUT"
          echo "version=$(jq --raw-output .version package.json)" >>"$GITHUB_OUTPUT"
      # Only the last stage, which installs Debian packages, is emulated.
      - uses: docker/setup-qemu-action@96fe6ef7f33517b61c61be40b68a1882f3264fb8 # v4.2.0
        with:
          platforms: arm64
      - uses: docker/setup-buildx-action@37fe631027851001ddb9b187196cc803df7f5f0e # v4.3.0
      - uses: docker/login-action@4907a6ddec9925e35a0a9e82d7399ccc52663121 # v4.1.0
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - id: push
        uses: docker/build-push-action@53b7df96c91f9c12dcc8a07bcb9ccacbed38856a # v7.3.0
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          outputs: type=image,name=${{ steps.image.outputs.name }},push-by-digest=true,name-canonical=true,push=true
          labels: |
            org.opencontainers.image.source=${{ github.server_url }}/${{ github.repository }}
            org.opencontainers.image.revision=${{ github.sha }}
            org.opencontainers.image.version=${{ steps.image.outputs.version }}
          sbom: true
          provenance: mode=max

  # This job also installs npm packages, so it may only read the registry.
  image-tests:
    name: Image tests
    needs: image
    strategy:
      matrix:
        include:
          - { platform: linux/amd64, script: "test:cluster" }
          # The other cluster tests need a Prometheus that conda-forge has not built for Arm.
          - { platform: linux/arm64, script: "test:image" }
    permissions:
      contents: read
      packages: read
    uses: ./.github/workflows/image.yml
    with:
      image: ${{ needs.image.outputs.name }}@${{ needs.image.outputs.digest }}
      platform: ${{ matrix.platform }}
      script: ${{ matrix.script }}

  image-tag:
    name: Tag the image
    if: github.event_name == 'push'
    needs: [full, image, image-tests]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      packages: write
      id-token: write
      attestations: write
    steps:
      - uses: docker/login-action@4907a6ddec9925e35a0a9e82d7399ccc52663121 # v4.1.0
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        if: env.ATTEST == 'true'
        with:
          subject-name: ${{ needs.image.outputs.name }}
          subject-digest: ${{ needs.image.outputs.digest }}
          push-to-registry: true
          # A storage record needs another permission, and an organization.
          create-storage-record: false
      # A single index is copied unchanged, so the tag gets the digest that was tested.
      - run: docker buildx imagetools create --tag "$NAME:$VERSION" "$NAME@$DIGEST"
        env:
          NAME: ${{ needs.image.outputs.name }}
          VERSION: ${{ needs.image.outputs.version }}
          DIGEST: ${{ needs.image.outputs.digest }}

  publish:
    name: GitHub release
    needs: [image, image-tag]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: files
          path: files
      - name: Attest the provenance of each file
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        if: env.ATTEST == 'true'
        with:
          subject-checksums: files/SHA256SUMS
      - name: Attest the tarball's SBOM
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        if: env.ATTEST == 'true'
        with:
          subject-path: files/lockstep-[0-9]*.tgz
          sbom-path: files/lockstep.cdx.json
      - run: .ci/release publish files "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" "$IMAGE"
        env:
          GH_TOKEN: ${{ github.token }}
          IMAGE: ${{ needs.image.outputs.name }}:${{ needs.image.outputs.version }}@${{ needs.image.outputs.digest }}
