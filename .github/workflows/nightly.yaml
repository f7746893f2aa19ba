name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  suites:
    strategy:
      fail-fast: false
      matrix:
        command:
          - .ci/run --full
          - deno task test:whole
          - deno task test:faults --storage both
          - CONVOY_KUBERNETES=newest deno task test:kube:long
          - CONVOY_LONG=1 deno task test:clients tests/external/clients/fuzz_test.ts
          - CONVOY_KUBERNETES=newest deno task test:differential
          - >-
              helm pull oci://ghcr.io/stefanprodan/charts/podinfo --version 6.9.2 --untar --untardir /tmp/charts &&
              CONVOY_CORPUS=/tmp/charts deno task test:corpus
    uses: ./.github/workflows/suite.yaml
    with:
      command: ${{ matrix.command }}
