/**
 * @module-tag docker
 * @module-tag long
 */
import { expect } from 'vitest';

import { QuorateError } from '../../src/client/index.ts';
import type { Cluster } from '../support/harness/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { milliseconds, report } from '../support/report.ts';
import { type Bound, testOverTrials } from '../support/trials/trials.ts';
import { type Containers, startCluster } from './support/cluster.ts';

const DEADLINE_MS = 2_000;
/** The time from the deadline until the caller gets the error on a busy machine. */
const SLACK_MS = 300;

testOverTrials(
  'a leader that is cut off is replaced, rejects reads and writes within 2300 ms, and catches up after the repair',
  {},
  async (bound) => {
    await using cluster = await startCluster({ nodes: 3 });
    await expectOneStore(cluster);

    const old = await cluster.leader();
    const others = cluster.nodes.filter((node) => node !== old);
    const alone = await cluster.connect({ only: [old], discover: false });
    const db = await cluster.connect({ only: others, discover: false });
    await db.put('before', 'one');

    await cluster.isolate(old);
    const since = performance.now();
    // Requests that had already reached the old leader may or may not take effect. Requests from now on must.
    await waitFor('another leader', async () => ((await cluster.leader()) === old ? undefined : true));
    await db.put('during', 'two');
    report(`the majority accepted a write after ${milliseconds(performance.now() - since)}`);
    await expectRejection(bound, () => alone.put('lost', 'never', { timeoutMs: DEADLINE_MS }));
    await expectRejection(bound, () => alone.get('before', { timeoutMs: DEADLINE_MS }));

    const leader = await cluster.leader();
    expect(leader).not.toBe(old);
    const { term } = await cluster.status(leader);
    await cluster.heal();
    await waitFor(`${old.id} has caught up`, async () => {
      const mine = await cluster.status(old);
      const theirs = await cluster.status(leader);
      return mine.revision === theirs.revision && mine.digest === theirs.digest ? true : undefined;
    });
    expect((await alone.get('during'))?.text()).toBe('two');
    expect(await alone.get('lost')).toBeUndefined();
    const last = await cluster.leader();
    const { term: lastTerm } = await cluster.status(last);
    bound(() => expect([last.id, lastTerm], 'leader and term after the repair').toEqual([leader.id, term]));

    const { links } = await cluster.proof();
    const stopped = links.filter(({ stoppedBytes }) => stoppedBytes > 0);
    // The blocked packets are its heartbeats to each node, and at least one vote request to it.
    expect(stopped.filter(({ from }) => from === old.id)).toHaveLength(others.length);
    expect(stopped.some(({ to }) => to === old.id)).toBe(true);
    expect(stopped.every(({ from, to }) => from === old.id || to === old.id)).toBe(true);
  },
);

/** Checks that each node serves the same write to a client outside, and that all links pass data. */
async function expectOneStore(cluster: Cluster<Containers>): Promise<void> {
  const db = await cluster.connect();
  const { revision } = await db.put('greeting', 'hello');
  for (const node of cluster.nodes) {
    const direct = await cluster.connect({ only: [node], discover: false });
    const entry = await direct.get('greeting');
    expect(entry?.text()).toBe('hello');
    expect(entry?.modRevision).toBe(revision);
  }
  const { links } = await cluster.proof();
  for (const { passedBytes, stoppedBytes } of links.filter(({ to }) => to !== 'clients')) {
    expect(passedBytes).toBeGreaterThan(0);
    expect(stoppedBytes).toBe(0);
  }
}

async function expectRejection(bound: Bound, call: () => Promise<unknown>): Promise<void> {
  const since = performance.now();
  const error: unknown = await call().then(
    () => null,
    (thrown: unknown) => thrown,
  );
  const elapsedMs = performance.now() - since;
  if (!QuorateError.is(error)) throw new Error('the old leader served a request', { cause: error });
  expect(['NO_QUORUM', 'TIMEOUT']).toContain(error.code);
  report(`the old leader rejected with ${error.code} (${error.outcome}) after ${milliseconds(elapsedMs)}`);
  bound(() => expect(elapsedMs).toBeLessThan(DEADLINE_MS + SLACK_MS));
}
