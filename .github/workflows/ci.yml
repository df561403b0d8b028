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
    container:
      image: rust:1.100.1-slim-bookworm
      # Reaps the orphans of killed processes.
      options: --init
    steps:
      # Without git, the checkout would be an unpacked archive instead of a clone.
      - run: apt-get update && apt-get install --yes --no-install-recommends curl git
      - uses: actions/checkout@v7
      - run: useradd --create-home tester && chown -R tester . "$CARGO_HOME" "$RUSTUP_HOME"
      - run: runuser -u tester -- cargo test --workspace --locked

  checks:
    name: All checks, the long ones every night, and the release for a tag
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: rust:1.100.1-bookworm
      # Some tests mount file systems in their own namespaces.
      options: --privileged --init
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    steps:
      - name: Free disk space, because a runner guarantees only 14 GB
        run: find /unused -mindepth 2 -delete
      - uses: actions/checkout@v7
        with:
          # .ci/release builds the previous release.
          fetch-depth: 0
      # git refuses a repository that belongs to the runner's user.
      - run: chown -R root .
      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # The image has only the compiler and Cargo.
      - run: rustup component add clippy rustfmt
      # Before any build, because apt may replace the C library and the compiler of the image.
      - run: .ci/setup
      - run: .ci/run
      - if: github.event_name == 'schedule'
        run: .ci/nightly
      - if: github.ref_type == 'tag'
        run: .ci/setup release && .ci/release
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v7
        with:
          name: release
          if-no-files-found: error
          path: |
            target/release-archives/*.tar.gz
            target/release-archives/*.oci.tar
            target/release-archives/*.deb
            target/release-archives/SHA256SUMS

  # Its result changes with the date, so no job depends on it.
  explore:
    name: New simulator seeds every night
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: rust:1.100.1-bookworm
    steps:
      - uses: actions/checkout@v7
      - run: .ci/explore
      # A run that passes can have saved schedules too.
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: failures
          if-no-files-found: ignore
          path: target/failures

  publish:
    name: Publish the tested image, archives and Debian package
    if: github.event_name == 'push' && github.ref_type == 'tag'
    needs: [readme, checks]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: target/release-archives
      - run: command -v skopeo || (sudo apt-get update && sudo apt-get install --yes skopeo)
      - run: skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
      - run: .ci/publish target/release-archives "$GITHUB_REF_NAME" "ghcr.io/$GITHUB_REPOSITORY"
