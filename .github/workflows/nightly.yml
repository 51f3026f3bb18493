name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of a run to repeat. Leave it empty for a fresh one.
        required: false

permissions:
  contents: read

jobs:
  full:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    # The full command is defined as root on Debian. It mounts disks and starts its own Docker Engine, whose data cannot
    # be on the overlay file system of a container. The root of a private cgroup namespace could not delegate memory limits.
    container:
      image: node:26-bookworm
      options: --privileged --init --cgroupns=host
      volumes:
        - /var/lib/quorate-docker
        - /var/tmp
    env:
      # GitHub shares the runner's engine with the container. Its ports and mounts would be outside of the container.
      DOCKER_HOST: unix:///run/no-engine.sock
      # Tests the stores and the framework guide with today's releases instead of the pinned ones.
      QUORATE_LIBRARIES: latest
    steps:
      - uses: actions/checkout@v7
        with:
          # The test of upgrades builds an earlier commit.
          fetch-depth: 0
      # The checkout belongs to the runner's user, so git would reject it for root.
      - run: git config --system --add safe.directory '*'
      # It downloads Kubernetes, Vault, CoreDNS and Traefik, which Debian lacks.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: npm ci --ignore-scripts
      - name: Choose a seed
        env:
          WANTED: ${{ inputs.seed }}
        run: |
          seed=${WANTED:-$(node --print 'require("node:crypto").randomInt(2 ** 31)')}
          echo "QUORATE_SEED=$seed" >> "$GITHUB_ENV"
          echo "To repeat this run: QUORATE_SEED=$seed npm run test:full -- --strict" | tee -a "$GITHUB_STEP_SUMMARY"
      - run: npm run test:full -- --strict
      # The tests have built the package.
      - run: node scripts/campaigns/bit-flips.ts
      - run: node scripts/campaigns/file-corruption.ts
      # The tests have downloaded etcd. Their own run of the fuzzer is short, and always has the same seed.
      - run: node scripts/campaigns/etcd-fuzz.ts --calls 20000 --seed "$QUORATE_SEED"

  fault-matrix:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        cluster: [processes, containers]
    # The job `full` explains these settings.
    container:
      image: node:26-bookworm
      options: --privileged --init --cgroupns=host
      volumes:
        - /var/lib/quorate-docker
        - /var/tmp
    env:
      DOCKER_HOST: unix:///run/no-engine.sock
      QUORATE_CLUSTER: ${{ matrix.cluster }}
    steps:
      - uses: actions/checkout@v7
      - run: git config --system --add safe.directory '*'
      - run: npm ci --ignore-scripts
      - run: node test/support/engine/run.ts npm run matrix

  model-checker:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: node:26-bookworm
    steps:
      - uses: actions/checkout@v7
      - run: npm ci --ignore-scripts
      - run: node --max-old-space-size=6000 scripts/campaigns/explore.ts

  # The tests run the attacks only at a small size, against nodes with a small heap.
  attacks:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v7
      - run: npm ci --ignore-scripts
      - run: npm run build
      - run: node scripts/campaigns/attacks.ts --ignore-misses
      - run: node scripts/campaigns/attacks.ts --ignore-misses --anonymous

  # Shows only that the benchmarks still run. A shared runner is too noisy to measure on.
  benchmarks:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: node:26-bookworm
      options: --init --security-opt seccomp=unconfined
    steps:
      - uses: actions/checkout@v7
      - run: git config --system --add safe.directory '*'
      - run: npm ci --ignore-scripts
      - run: npm run bench -- --workloads all --scale 0.01 --warm-up 2 --seconds 0.5 --repeats 1
      - run: node scripts/bench/calls.ts --rounds 1 --seconds 0 --warm-up 0
      - run: node scripts/bench/profile.ts W2 --seconds 1
      - run: node --expose-gc scripts/bench/kv.ts --keys 20000
      - run: node scripts/bench/store-size.ts --keys 20000
      - run: node scripts/bench/fleet-restarts.ts --clients 50
      - run: node scripts/bench/many-clients.ts
      - run: node scripts/bench/zones.ts --round-trips 20 --rounds 1
      - run: node scripts/bench/zone-faults.ts --round-trips 60 --seconds 1
