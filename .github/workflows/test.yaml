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
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        command:
          - deno task ok
          - deno task test:long
          - deno task test:restarts
          - deno task test:services
          - deno task test:faults --runs 5 --crashes 80 --storage both
          - deno task test:clients
          - deno task test:ui
          - deno task test:kube
          - deno task test:dist
          - deno task generate --check && deno task engines --check
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with:
          go-version: 1.26.x
          cache: false
      - run: sudo apt-get install -y --no-install-recommends docker-registry prometheus
      # Tests that start sshd or containers need root.
      - name: ${{ matrix.command }}
        env:
          COMMAND: ${{ matrix.command }}
        run: sudo env "PATH=$PATH" bash -c "$COMMAND"

  binary:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: deno task build --compile
      - run: CONVOY_BINARY=dist/convoy deno task test tests/external/dist/bundle_test.ts

  dockerfile:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: docker build --tag localhost/convoy:dev .
      - run: docker run --rm --read-only --network none --tmpfs /tmp localhost/convoy:dev demo --once --data-dir /tmp/demo
