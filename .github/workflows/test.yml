name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    name: Node ${{ matrix.node }} on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest]
        node: [20, 22, 24, 26]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: npm ci --ignore-scripts
      # As root, the command installs what is missing, so nothing may be skipped.
      - if: runner.os == 'Linux'
        run: sudo --preserve-env env "PATH=$PATH" npm test -- --strict
      # The tests that need Linux or Docker are skipped, and listed at the end.
      - if: runner.os == 'macOS'
        run: npm test
