# Builds and tests the artifacts of a tag, and attaches them to a draft release. See RELEASING.md.
name: release
on:
  push:
    tags: ["v*"]
permissions: {}

jobs:
  build:
    runs-on: ubuntu-latest
    permissions:
      contents: read
    container:
      image: debian:12 # a build on a later release needs a later glibc
      options: --privileged --init # the test of the artifacts creates namespaces
    timeout-minutes: 60
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: tools/setup_toolchain
      - run: tools/release --tag "$GITHUB_REF_NAME"
      - run: tools/test --strict --job artifacts
      - uses: actions/upload-artifact@v7
        with:
          name: artifacts
          path: build/artifacts
          if-no-files-found: error

  attach: # the only job that may write; it runs no code of the project
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: artifacts
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "zklua ${GITHUB_REF_NAME#v}" --notes "" ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
