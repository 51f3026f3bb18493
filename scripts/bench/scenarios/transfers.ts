/** Measures how much of its rate a client keeps during a backup, and while a follower catches up. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Db } from 'quorate-kv';

import { waitFor } from '../../../test/support/harness/wait-for.ts';
import type { Figures } from '../figure-names.ts';
import { keyChooser, keyOf } from '../keys.ts';
import { MISSED_PUTS, startAndAwaitKey, WAIT_TIMEOUT_MS } from './catch-up.ts';
import { withClients } from './clients.ts';
import type { Trial } from './contract.ts';

const PUTS_IN_FLIGHT = 64;
const VALUES = Array.from({ length: PUTS_IN_FLIGHT }, () => new Uint8Array(randomBytes(256)));
const LAST_MISSED_KEY = 'last-missed';

export function putsDuringTransfers(trial: Trial): Promise<Figures> {
  return withClients(trial, 1, async ([db]) => {
    if (db === undefined) throw new Error('there is no client');
    const stop = new AbortController();
    const nextKey = keyChooser('uniform', 0);
    let puts = 0;
    let failed = 0;
    const writers = VALUES.map(async (value) => {
      while (!stop.signal.aborted) {
        try {
          await db.put(keyOf(nextKey()), value);
          puts += 1;
        } catch {
          failed += 1;
          // After an immediate rejection, this lets the event loop read responses.
          await sleep(1);
        }
      }
    });
    try {
      return { ...(await measureTransfers(trial, db, () => puts)), failed };
    } finally {
      stop.abort();
      await Promise.all(writers);
    }
  });
}

async function measureTransfers({ instance, measureMs, scale }: Trial, db: Db, countPuts: () => number) {
  const { backups, servers } = instance;
  const leader = await instance.leader();
  const follower = servers.find((server) => server.id !== leader.id);
  if (follower === undefined || backups === undefined) throw new Error('a follower and backups are needed');
  const during = async (work: () => Promise<unknown>) => {
    const before = countPuts();
    const begunAt = performance.now();
    await work();
    const seconds = (performance.now() - begunAt) / 1_000;
    return { seconds, perSecond: (countPuts() - before) / seconds };
  };
  // Only the client needs a warm-up: the nodes have had this load in W2.
  await sleep(measureMs);
  const first = await during(() => sleep(measureMs));
  const backup = await during(() => backups.save(leader, `${leader.dataDir}.backup`));

  await follower.kill9();
  const enough = countPuts() + MISSED_PUTS * scale;
  await waitFor(
    'the puts that the follower misses',
    () => countPuts() >= enough || undefined,
    WAIT_TIMEOUT_MS,
  );
  await db.put(LAST_MISSED_KEY, '');
  const catchUp = await during(() => startAndAwaitKey(instance, follower, LAST_MISSED_KEY));
  const last = await during(() => sleep(measureMs));
  // A window with a snapshot in it is slow, and would flatter the shares.
  const usual = first.perSecond > last.perSecond ? first : last;
  return {
    opsPerSecond: usual.perSecond,
    duringBackupPercent: (100 * backup.perSecond) / usual.perSecond,
    duringCatchUpPercent: (100 * catchUp.perSecond) / usual.perSecond,
    saveSeconds: backup.seconds,
    caughtUpMs: 1_000 * catchUp.seconds,
  };
}
