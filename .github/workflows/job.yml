name: one job of tools/test
on:
  workflow_call:
    inputs:
      job:
        description: empty for plain tools/test
        type: string
        required: true
      runner:
        type: string
        default: ubuntu-latest

jobs:
  run:
    runs-on: ${{ inputs.runner }}
    container:
      image: debian:12
      # Tests create namespaces and mount file systems; without that they skip, and --strict fails.
      # --init reaps the processes that tests leave without a parent.
      options: --privileged --init
    timeout-minutes: 90
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git libatomic1
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # tests/package/releases builds earlier releases from the history
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v3 # for GCC, CMake, some checkers and Lua 5.5
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: tools/setup_toolchain
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: tools/test --strict ${JOB:+--job "$JOB"}
        env:
          JOB: ${{ inputs.job }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ inputs.job || 'plain' }}-${{ runner.arch }}
          path: |
            build/test
            build/clean/*/home/tester/*/zklua/build/test
            build/clean/*/home/tester/*/zklua/build/release.log
            build/clean/*.log
            build/fuzz/found
            /tmp/zklua-membership-*
