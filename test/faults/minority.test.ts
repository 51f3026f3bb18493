/** @module-tag long */
import { expect } from 'vitest';

import { QuorateError } from '../../src/client/index.ts';
import { caughtUp } from '../support/agreement.ts';
import { type Cluster, type Database, type LocalNode, startCluster } from '../support/cluster.ts';
import { milliseconds, report } from '../support/report.ts';
import { type Bound, testOverTrials } from '../support/trials/trials.ts';

const DEADLINE = { timeoutMs: 2_000 };
/** Time from the deadline until the principal gets the error on a busy machine. */
const SLACK_MS = 300;

// Guarantees: READ-1, READ-3
testOverTrials(
  'two of five nodes without the leader reject writes and serve labeled local reads',
  {},
  async (bound) => {
    await using cluster = await startCluster({ nodes: 5 });
    const db = await cluster.connect();
    await db.put('before', 'one');
    await caughtUp(cluster);
    const [first, second, ...rest] = await cluster.followers();
    if (first === undefined || second === undefined) throw new Error('five nodes have four followers');
    await killAll([...rest, await cluster.leader()]);
    await expectRecovery(cluster, db, await expectNoDecision(bound, cluster, [first, second]));
  },
);

// Guarantees: READ-1, READ-3
testOverTrials('a leader with only one follower of four stops committing', {}, async (bound) => {
  await using cluster = await startCluster({ nodes: 5 });
  const db = await cluster.connect();
  await db.put('before', 'one');
  await caughtUp(cluster);
  const leader = await cluster.leader();
  const [last, ...rest] = await cluster.followers();
  if (last === undefined) throw new Error('five nodes have four followers');
  await killAll(rest);
  await expectRecovery(cluster, db, await expectNoDecision(bound, cluster, [leader, last]));
});

async function killAll(nodes: readonly LocalNode[]): Promise<void> {
  expect(nodes).toHaveLength(3);
  await Promise.all(nodes.map((node) => node.kill9()));
}

/** Returns the keys whose writes were reported as not applied. */
async function expectNoDecision(
  bound: Bound,
  cluster: Cluster,
  [first, second]: readonly [LocalNode, LocalNode],
): Promise<readonly string[]> {
  const notApplied: string[] = [];
  const put = async (db: Database, key: string): Promise<void> => {
    const { outcome } = await expectNoQuorum(bound, `${key}: put`, () => db.put(key, 'two', DEADLINE));
    if (outcome === 'not-applied') notApplied.push(key);
  };
  // The first write is sent alone, right after the majority was lost.
  const atFirst = await cluster.connect({ only: [first] });
  await put(atFirst, first.id);
  const atSecond = await cluster.connect({ only: [second] });
  await Promise.all([
    expectNoQuorum(bound, `${first.id}: get`, () => atFirst.get('before', DEADLINE)),
    put(atSecond, second.id),
    expectNoQuorum(bound, `${second.id}: get`, () => atSecond.get('before', DEADLINE)),
  ]);
  for (const db of [atFirst, atSecond]) {
    const local = await db.getWithMetadata('before', { level: 'local' });
    expect(local.level).toBe('local');
    expect(local.entry?.text()).toBe('one');
  }
  return notApplied;
}

async function expectNoQuorum(
  bound: Bound,
  what: string,
  call: () => Promise<unknown>,
): Promise<QuorateError> {
  const { error, elapsedMs } = await rejection(call);
  report(`${what} ${error.code} (${error.outcome}) after ${milliseconds(elapsedMs)}`);
  // If the machine stalls, the deadline passes before the client has heard the reason.
  expect(['NO_QUORUM', 'TIMEOUT'], what).toContain(error.code);
  bound(() => expect(error.code, what).toBe('NO_QUORUM'));
  expect(error.retryable, what).toBe(true);
  bound(() => expect(elapsedMs, what).toBeLessThan(DEADLINE.timeoutMs + SLACK_MS));
  return error;
}

/** After the quorum is restored, the old data exists, writes succeed, and rejected writes stay absent. */
async function expectRecovery(cluster: Cluster, db: Database, notApplied: readonly string[]): Promise<void> {
  await cluster.startAll();
  await cluster.leader();
  expect((await db.get('before'))?.text()).toBe('one');
  await db.put('after', 'three');
  expect((await db.get('after'))?.text()).toBe('three');
  for (const key of notApplied) expect(await db.get(key), key).toBeUndefined();
}

async function rejection(
  call: () => Promise<unknown>,
): Promise<{ readonly error: QuorateError; readonly elapsedMs: number }> {
  const startedAt = performance.now();
  try {
    await call();
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    return { error, elapsedMs: performance.now() - startedAt };
  }
  throw new Error('a request to the minority succeeded');
}
