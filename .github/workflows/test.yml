name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  debian:
    name: Node.js 26 on Debian
    runs-on: ubuntu-latest
    timeout-minutes: 30
    # The tests install Debian's packages. nightly.yml explains the container's settings.
    container:
      image: node:26-bookworm
      options: --privileged --init --cgroupns=host
      volumes:
        - /var/lib/quorate-docker
        - /var/tmp
    env:
      DOCKER_HOST: unix:///run/no-engine.sock
    steps:
      - uses: actions/checkout@v7
      - run: git config --system --add safe.directory '*'
      - run: .ci/run

  # The tests have never run on these platforms, so a failure is only a warning, and a release does not wait for them.
  untested:
    name: Node.js 26 on ${{ matrix.os }} (untested)
    if: github.ref_type != 'tag'
    runs-on: ${{ matrix.os }}
    continue-on-error: true
    strategy:
      matrix:
        os: [macos-latest, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: ^26.14
      - id: tests
        run: npm ci --ignore-scripts && npm test
        timeout-minutes: 30
        continue-on-error: true
      - if: steps.tests.outcome == 'failure'
        run: echo "::warning::npm test failed on ${{ matrix.os }}"
