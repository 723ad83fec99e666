# Runs `.ci/run` and `make audit` on every pull request and every push to main.
name: ci

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    container:
      image: rust:1.95-bookworm
      # The fault tests create network namespaces and mount disks. The init process reaps the nodes that they kill.
      options: --privileged --init
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/quorate/rocksdb
            /usr/local/cargo/bin/cargo-nextest
          key: build-${{ hashFiles('Cargo.lock', 'cluster-scripts/rocksdb-cxx', 'cluster-scripts/install-deps') }}
          restore-keys: build-
      - run: |
          git config --global --add safe.directory "$PWD"
          bash .ci/run

  audit:
    runs-on: ubuntu-24.04
    container: rust:1.95-bookworm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: cargo install --locked cargo-deny --version 0.19.0
      - run: make audit
