# The checks themselves are in .ci/, so that they run the same way on any machine.
name: CI

on:
  pull_request:
  push:
    branches: ["**"]
    tags: ["v*"]
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

jobs:
  readme:
    name: The README's test command, without root or extra programs
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: rust:1.95.0-slim-bookworm
    steps:
      - uses: actions/checkout@v4
      - run: apt-get update && apt-get install --yes --no-install-recommends curl
      - run: useradd --create-home tester && chown -R tester . "$CARGO_HOME" "$RUSTUP_HOME"
      - run: runuser -u tester -- cargo test --workspace --locked

  checks:
    name: All checks, the long ones every night, and the release for a tag
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: rust:1.95.0-bookworm
      # Some tests mount file systems in their own namespaces.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # .ci/compat builds released commits.
          fetch-depth: 0
      - run: chown -R root .
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run
      - if: github.event_name == 'schedule'
        run: .ci/nightly
      - if: github.ref_type == 'tag'
        run: .ci/setup release && .ci/release
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v4
        with:
          name: campana-${{ github.ref_name }}
          if-no-files-found: error
          path: |
            target/release-archives/*.tar.gz
            target/release-archives/SHA256SUMS
