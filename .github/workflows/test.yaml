name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  suites:
    strategy:
      fail-fast: false
      matrix:
        command:
          - deno task ok
          - deno task test:machine
          - deno task test:long
          - deno task test:restarts
          - deno task test:whole --seeds 1-100
          - deno task test:planner
          - deno task test:services
          - deno task test:faults --runs 5 --crashes 80 --storage both
          - CONVOY_KUBERNETES=newest deno task test:clients
          - deno task test:ui
          - CONVOY_KUBERNETES=newest deno task test:kube
          - CONVOY_KUBERNETES=oldest deno task test:kube
          - deno task test:dist
          - deno task generate --check && deno task engines --check
    uses: ./.github/workflows/suite.yaml
    with:
      command: ${{ matrix.command }}

  binary:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      # This compiles the binary and runs the bundle's tests on it.
      - run: deno task image --contents binary
      - run: docker load --input dist/convoy-image.tar
      - run: docker run --rm --read-only --network none --tmpfs /tmp localhost/convoy:dev demo --once --data-dir /tmp/demo
