/**
 * Tests the server archive on arm64, emulated by QEMU:
 * `node scripts/campaigns/arm64.ts NODE [ARCHIVE]`
 *
 * NODE is the file `bin/node` of Node.js 26 for Linux on arm64, as nodejs.org offers it. Without ARCHIVE, it
 * packs the current build. It needs Debian on x64, and fetches the C libraries for arm64 from Debian sid.
 *
 * In a mixed cluster, a leader of each architecture is killed during writes. All nodes must end with every
 * acknowledged write and the same digest. Then each architecture restores and serves the other's backup.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Db } from 'quorate-kv';

import { shellQuote } from '../../src/base/printable.ts';
import { run } from '../../test/support/engine/command.ts';
import { provide } from '../../test/support/engine/system-packages.ts';
import { Cluster } from '../../test/support/harness/cluster.ts';
import { waitFor } from '../../test/support/harness/wait-for.ts';
import { CACHE } from '../../test/support/programs/cache-directory.ts';
import { unpackFromSid } from '../../test/support/programs/debian-sid.ts';
import { packServer } from '../../test/support/versions/server-archive.ts';

interface Platform {
  readonly name: string;
  readonly nodejs: string;
  /** A node that runs on this platform. */
  readonly nodeId: string;
}

/** The revision of each acknowledged write, by key. */
type Writes = Map<string, number>;

const QEMU = { program: 'qemu-aarch64-static', packages: ['qemu-user-static'] };
const ARM64_ROOT = path.join(CACHE, 'libraries-arm64');
/** The load is bounded, because an emulated node cannot keep up with a native majority. */
const WRITES_PER_PHASE = 50;
/** Emulated code is many times slower. */
const TIMEOUT_MS = 300_000;

const [nodejsForArm64 = '', archive] = process.argv.slice(2);
assert(existsSync(nodejsForArm64), 'usage: node scripts/campaigns/arm64.ts NODE [ARCHIVE]');

const dir = await mkdtemp(path.join(tmpdir(), 'quorate-arm64-'));
const main = path.join(dir, 'bin/quorate');
const x64: Platform = { name: 'x64', nodejs: process.execPath, nodeId: 'n1' };
const arm64: Platform = { name: 'arm64', nodejs: path.join(dir, 'node-arm64'), nodeId: 'n2' };
try {
  await prepare();
  const writes = await runMixedCluster();
  await restore(arm64, x64, writes);
  await restore(x64, arm64, writes);
} finally {
  await rm(dir, { recursive: true, force: true });
}

async function prepare() {
  assert.deepEqual(await provide([QEMU], print), [], 'install qemu-user-static');
  if (!existsSync(ARM64_ROOT)) await unpackFromSid(['libstdc++6', 'libatomic1'], ARM64_ROOT, 'arm64');
  const emulate = `${QEMU.program} -cpu cortex-a72 -L "$root" "$root/usr/lib/ld-linux-aarch64.so.1"`;
  const script = `#!/bin/sh\nroot='${ARM64_ROOT}'\nexec ${emulate} ${shellQuote(path.resolve(nodejsForArm64))} "$@"\n`;
  await writeFile(arm64.nodejs, script, { mode: 0o755 });
  await run('tar', ['-xzf', archive ?? (await packServer(dir)), '--strip-components=1', '-C', dir]);
  for (const { name, nodejs } of [x64, arm64]) {
    const load = 'require("level"); require("msgpackr-extract"); [process.arch, process.version].join(" ")';
    const found = (await run(nodejs, ['-p', load], { cwd: dir })).trim();
    assert(found.startsWith(name), `expected ${name}, but Node.js is ${found}`);
    print(`${found}: the native bindings load`);
  }
}

/** Leaves a backup that each platform has saved from its own node's data. */
async function runMixedCluster() {
  const cluster = await Cluster.plan({ main });
  try {
    cluster.node(arm64.nodeId).use(main, arm64.nodejs);
    for (const node of cluster.nodes) node.launch();
    await waitFor('the arm64 node', () => cluster.node(arm64.nodeId).status(), TIMEOUT_MS);
    await waitFor(
      'the bootstrap',
      () => quorate(x64, ['init', '--endpoints', cluster.endpoints]),
      TIMEOUT_MS,
    );
    const db = await cluster.connect({ timeoutMs: TIMEOUT_MS });
    const writes: Writes = new Map();
    for (const platform of [arm64, x64]) await killLeader(cluster, platform, () => write(db, writes));
    await db.close();
    await compareDigests(cluster);
    for (const platform of [x64, arm64]) {
      const { dataDir } = cluster.node(platform.nodeId);
      await quorate(platform, ['snapshot', 'save', `${platform.name}.snapshot`, '--data', dataDir]);
    }
    return writes;
  } finally {
    await cluster.dispose();
  }
}

async function killLeader(cluster: Cluster, { name, nodeId }: Platform, writeMore: () => Promise<void>) {
  const lead = async () => {
    await quorate(x64, ['transfer', '--to', nodeId, '--endpoints', cluster.endpoints]);
    await writeMore();
    const leader = await cluster.leader();
    return leader.id === nodeId ? leader : undefined;
  };
  const leader = await waitFor(`a leader on ${name}`, lead, TIMEOUT_MS);
  await Promise.all([writeMore(), cluster.kill9(leader)]);
  leader.launch();
  await untilRecovered(cluster);
  print(`the cluster survived the kill of its ${name} leader`);
}

/** Rejects if a write fails. */
async function write(db: Db, writes: Writes) {
  for (let count = 0; count < WRITES_PER_PHASE; count += 1) {
    const key = `written/${writes.size}`;
    const { revision } = await db.put(key, randomBytes(writes.size));
    writes.set(key, revision);
  }
}

/** Waits longer than the harness does for a native node. */
async function untilRecovered(cluster: Cluster) {
  await waitFor('all nodes recovered', () => cluster.fullyRecovered(), TIMEOUT_MS);
}

/** Kills all nodes at once, because a graceful stop would append entries to some logs. */
async function compareDigests(cluster: Cluster) {
  await cluster.fullyRecovered();
  await Promise.all(cluster.nodes.map((node) => cluster.kill9(node)));
  const digests = new Set<string>();
  for (const { id, dataDir } of cluster.nodes) {
    const platform = id === arm64.nodeId ? arm64 : x64;
    const state = await quorate(platform, ['inspect', 'state', dataDir, '--uncommitted', '-o', 'json']);
    const { digest, appliedIndex } = JSON.parse(state);
    print(`${id} (${platform.name}): digest ${digest} at index ${appliedIndex}`);
    digests.add(digest ?? assert.fail(`no digest in ${state}`));
  }
  assert.equal(digests.size, 1, 'the digests differ');
}

async function restore(from: Platform, to: Platform, writes: Writes) {
  const cluster = await Cluster.plan({ nodes: 1, dataDirs: [path.join(dir, to.name, 'n1')] });
  try {
    const { name, peers } = cluster.backend;
    const target = ['--dir', to.name, '--cluster', name, '--peers', peers];
    await quorate(to, ['snapshot', 'restore', `${from.name}.snapshot`, ...target]);
    cluster.node('n1').use(main, to.nodejs);
    cluster.node('n1').launch();
    await untilRecovered(cluster);
    const db = await cluster.connect({ timeoutMs: TIMEOUT_MS });
    const found: Writes = new Map();
    for await (const { key, modRevision } of db.scan({ prefix: 'written/' })) found.set(key, modRevision);
    assert.deepEqual(found, writes);
    await db.put('restored', 'yes');
    print(`${to.name} restored the backup of ${from.name}, and serves all ${found.size} writes`);
  } finally {
    await cluster.dispose();
  }
}

function quorate({ nodejs }: Platform, args: readonly string[]) {
  return run(nodejs, [main, ...args], { cwd: dir, timeoutMs: TIMEOUT_MS });
}

function print(line: string) {
  process.stdout.write(`${line}\n`);
}
