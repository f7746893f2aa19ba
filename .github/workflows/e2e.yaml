name: End-to-end

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  # A release publishes these archives without rebuilding them.
  image:
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    env:
      ARCH: ${{ matrix.arch }}
      TAG: ${{ github.ref_type == 'tag' && github.ref_name || 'dev' }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: sudo .ci/install
      - uses: docker/setup-buildx-action@d7f5e7f509e45cec5c76c4d5afdd7de93d0b3df5 # v4.1.0
      - name: Build the image
        run: |
          docker buildx build --platform "linux/$ARCH" --sbom=true --output "type=oci,dest=image-$ARCH.tar" \
            --build-arg "VERSION=${TAG#v}" --build-arg "REVISION=$GITHUB_SHA" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
      - name: Run the demo in the image
        run: |
          skopeo copy "oci-archive:image-$ARCH.tar" docker-archive:convoy-image.tar:localhost/convoy:dev
          docker load --input convoy-image.tar
          docker run --rm --read-only --network none --tmpfs /tmp localhost/convoy:dev demo --once --data-dir /tmp/demo
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: image-${{ matrix.arch }}
          path: image-${{ matrix.arch }}.tar
          retention-days: 7

  kind:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: go install sigs.k8s.io/kind@v0.33.0
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: image-amd64
      - run: skopeo copy oci-archive:image-amd64.tar docker-archive:convoy-image.tar:localhost/convoy:dev
      # The cluster runs kind's default version of Kubernetes.
      - run: CONVOY_IMAGE_ARCHIVE=convoy-image.tar deno task test:kind --logs kind-logs
      - if: failure()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: kind-logs
          path: kind-logs
