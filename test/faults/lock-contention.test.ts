/** @module-tag long */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';

import { type Database, startCluster } from '../support/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { report } from '../support/report.ts';

const CLIENT_COUNT = 50;
const LOCK_COUNT = 5;
const KILLS = 8;
const ACQUISITIONS_PER_LEADER = 500;
/** Longer than the test, so that no expiry hides a lease that was left behind. */
const TTL_MS = 3_600_000;
/** The short ones end while a grant or a failover is in progress. */
const TIMEOUTS_MS = [2, 100, 30_000, 30_000];
const OUTAGE_CODES = /^(TIMEOUT|NO_QUORUM|UNAVAILABLE|OVERLOADED|SHUTTING_DOWN)$/;

// Guarantees: SAFETY-5, LOCK-1, LOCK-6
test('50 clients contend for locks through leader kills: no two hold one, and no lease is left behind', {
  timeout: 600_000,
}, async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const clients = await Promise.all(Array.from({ length: CLIENT_COUNT }, () => cluster.connect()));
  const locks = Array.from({ length: LOCK_COUNT }, (_, at) => ({
    name: `lock-${at}`,
    isHeld: false,
    token: 0,
  }));
  const violations: string[] = [];
  const counts = { acquired: 0, held: 0, 'not-applied': 0, unknown: 0 };
  const stop = new AbortController();

  const contend = async (db: Database, client: number): Promise<void> => {
    for (let call = client; !stop.signal.aborted; call += 1) {
      const lock = locks[call % LOCK_COUNT];
      if (lock === undefined) throw new Error('no such lock');
      const options = { ttlMs: TTL_MS, timeoutMs: TIMEOUTS_MS[call % TIMEOUTS_MS.length] };
      try {
        await using handle = await (call % 3 === 0
          ? db.tryLock(lock.name, options)
          : db.lock(lock.name, options));
        counts[handle === undefined ? 'held' : 'acquired'] += 1;
        if (handle === undefined) continue;
        if (lock.isHeld || handle.token <= lock.token) {
          violations.push(`${lock.name}: ${lock.token}, ${handle.token}`);
        }
        lock.isHeld = true;
        lock.token = handle.token;
        await sleep(1);
        lock.isHeld = false;
      } catch (error) {
        expect(error).toMatchObject({ code: expect.stringMatching(OUTAGE_CODES) });
        counts[Object(error).outcome === 'unknown' ? 'unknown' : 'not-applied'] += 1;
      }
    }
  };
  const untilProgress = async (): Promise<void> => {
    const goal = counts.acquired + ACQUISITIONS_PER_LEADER;
    await waitFor('further acquisitions', () => counts.acquired >= goal || undefined);
  };
  const killLeaders = async (): Promise<void> => {
    for (let kill = 0; kill < KILLS; kill += 1) {
      await untilProgress();
      const leader = await cluster.leader();
      await cluster.kill9(leader);
      await cluster.leader();
      await cluster.restart(leader);
    }
    await untilProgress();
  };
  await Promise.all([killLeaders().finally(() => stop.abort()), ...clients.map(contend)]);

  report(JSON.stringify(counts));
  expect(violations).toEqual([]);
  expect(counts.unknown).toBeGreaterThan(0);
  // The clients stay open, because closing them would revoke their leases.
  const observer = await cluster.connect();
  await waitFor(
    'the last revocation',
    async () => (await observer.leases.limit()).leaseCount === 0 || undefined,
  );
  expect(await observer.count({ prefix: '~lock/' })).toBe(0);
});
