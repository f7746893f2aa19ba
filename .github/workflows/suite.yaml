name: Suite

on:
  workflow_call:
    inputs:
      command:
        description: Shell command that runs a suite. It is part of a cache key, so it cannot contain a comma.
        type: string
        required: true

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    # Without the cache, building the Go programs can take half an hour.
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          cache: ${{ inputs.command }}
      # Tests that start sshd or containers need root.
      - name: ${{ inputs.command }}
        env:
          COMMAND: ${{ inputs.command }}
        run: sudo --preserve-env=CONVOY_CACHE,CONVOY_QUICK_BUILD env "PATH=$PATH" bash -c "$COMMAND"
