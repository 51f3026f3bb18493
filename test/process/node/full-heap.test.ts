/**
 * Whatever a cluster accepts, every node can catch up with, even if the keys fill its heap.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { QuorateError } from '../../../src/client/index.ts';
import { caughtUp, stateOf } from '../../support/agreement.ts';
import { type Database, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from '../cli/cli-process.ts';

const HEAP_MIB = 96;
/** Keys are always in the heap, and values are not. */
const KEY_BYTES = 1_000;
/** Nearly 70 % of the heap limit. */
const KEYS_BEFORE = 35_000;
const KEYS_AT_ONCE = 100;
const OPTIONS = {
  args: ['--snapshot-log-bytes', '65536'],
  env: { NODE_OPTIONS: `--max-old-space-size=${HEAP_MIB}` },
};

/** Puts the keys from `from` on, until `until` or until the cluster rejects them. Returns the next one. */
async function fill(db: Database, from: number, until: number): Promise<number> {
  let next = from;
  while (next < until) {
    const first = next;
    const keys = Array.from({ length: KEYS_AT_ONCE }, (_, at) => String(first + at).padEnd(KEY_BYTES, 'k'));
    try {
      // The SDK repeats a rejected write until its deadline, so the deadline is short.
      await db.txn({ do: keys.map((key) => ({ put: key, value: '' })) }, { timeoutMs: 1_500 });
      next += KEYS_AT_ONCE;
    } catch (error) {
      if (QuorateError.is(error) && error.code === 'NO_SPACE') break;
      if (!QuorateError.is(error) || !error.retryable) throw error;
    }
  }
  return next;
}

// Guarantees: MEMBER-6
test('a follower whose keys nearly fill its heap catches up from a snapshot of a full cluster, and restarts', {
  timeout: 180_000,
}, async () => {
  await using cluster = await startCluster(OPTIONS);
  const db = await cluster.connect();
  const [away] = await cluster.followers();
  if (away === undefined) expect.unreachable('there are followers');
  const before = await fill(db, 0, KEYS_BEFORE);
  await caughtUp(cluster);
  const { lastIndex } = await away.status();
  await away.kill9();
  const keys = await fill(db, before, Number.POSITIVE_INFINITY);
  // A backup needs a new snapshot, and a node keeps the log only since the older of its two snapshots.
  const compacted = cluster.alive.map(async (node) => {
    await waitFor(
      `${node.id} has compacted what ${away.id} lacks`,
      async () => {
        await db.delete('nothing');
        const backup = await fetch(`http://${node.client}/v1/snapshot`, {
          headers: { 'quorate-request': '1' },
        });
        await backup.arrayBuffer();
        return (await node.status()).logBaseIndex > lastIndex ? true : undefined;
      },
      120_000,
    );
  });
  await Promise.all(compacted);

  for (const installs of [true, false]) {
    await away.start();
    const statuses = await caughtUp(cluster);
    expect(new Set(statuses.map(stateOf)).size, statuses.map(stateOf).join('\n')).toBe(1);
    expect((await away.status()).keyCount).toBeGreaterThanOrEqual(keys);
    if (installs) expect(away.log.some((line) => line.includes('installed a snapshot'))).toBe(true);
    await away.kill9();
  }
});

test('a cluster whose memory is full passes the checks of a rolling restart, and each node restarts', {
  timeout: 240_000,
}, async () => {
  await using cluster = await startCluster({ env: OPTIONS.env });
  const db = await cluster.connect();
  const keys = await fill(db, 0, Number.POSITIVE_INFINITY);
  const run = (...args: string[]) =>
    quorate([...args, '--endpoints', cluster.nodes.map(({ client }) => client).join()]);
  const check = (...args: string[]) =>
    waitFor('a passing check', async () =>
      (await run('status', '--check', ...args)).code === 0 ? true : undefined,
    );
  await check();
  expect((await run('doctor')).out).toContain('memory pressure');

  for (const node of cluster.nodes) {
    await check('--without', node.id);
    await node.stop();
    await node.start();
    await check();
  }
  expect(await db.count({ prefix: '' })).toBeGreaterThanOrEqual(keys);
});
