/** @module-tag long */
import { expect, test } from 'vitest';

import { type Db, QuorateError, type Transaction } from '../../src/client/index.ts';
import { startCluster } from '../support/cluster.ts';

const CLIENT_COUNT = 10;
const MAX_TICKETS = 4;
const TICKETS = { prefix: 'tickets/' };
const MEMBERS = { prefix: 'members/' };
/** The leader is killed after each of these numbers of commits. */
const CRASH_AFTER_COMMITS = [100, 200];
const TOTAL_COMMITS = 300;

/** Buys a ticket if one is left, or returns the client's own. */
async function toggleTicket(tx: Transaction, key: string): Promise<void> {
  if ((await tx.get(key)) !== undefined) tx.delete(key);
  else if ((await tx.count(TICKETS)) < MAX_TICKETS) tx.put(key, '');
}

/** Leaves the group if another member remains, or joins a group that is about to become empty. */
async function toggleMembership(tx: Transaction, key: string): Promise<void> {
  const members: string[] = [];
  for await (const entry of tx.scan(MEMBERS, { limit: 2 })) members.push(entry.key);
  if (members.length === 2) tx.delete(key);
  else if (members[0] !== key) tx.put(key, '');
}

/**
 * Returns the number of keys in the range after each revision that changed it, until the key `until` is
 * written.
 */
async function countsOverTime(
  db: Db,
  range: { prefix: string },
  from: number,
  until: string,
): Promise<number[]> {
  const keys = new Set<string>();
  const counts: number[] = [];
  for await (const { events } of db.watch(range, { from })) {
    for (const { type, key } of events) {
      if (key === until) return counts;
      if (type === 'put') keys.add(key);
      else keys.delete(key);
    }
    counts.push(keys.size);
  }
  return counts;
}

// Guarantees: READ-5
test('through leader crashes, ten clients never exceed a limit, and never remove the last member of a group', async () => {
  await using cluster = await startCluster();
  await using db = await cluster.connect();
  const { revision: from } = await db.put('members/0', '');
  let commitCount = 0;
  let crashes = Promise.resolve();
  const crashLeader = async (): Promise<void> => {
    const leader = await cluster.leader();
    await cluster.kill9(leader);
    await cluster.restart(leader);
  };
  const runClient = async (id: number): Promise<void> => {
    await using client = await cluster.connect();
    for (let round = id; commitCount < TOTAL_COMMITS; round += 1) {
      const body = (tx: Transaction): Promise<void> =>
        round % 2 === 0 ? toggleTicket(tx, `tickets/${id}`) : toggleMembership(tx, `members/${id}`);
      try {
        await client.transact(body, { timeoutMs: 30_000 });
      } catch (error) {
        if (!QuorateError.is(error) || error.code !== 'CONFLICT') throw error;
        continue;
      }
      commitCount += 1;
      if (CRASH_AFTER_COMMITS.includes(commitCount)) {
        crashes = crashes.then(crashLeader);
        await crashes;
      }
    }
  };
  await Promise.all(Array.from({ length: CLIENT_COUNT }, (_, id) => runClient(id)));

  await db.put('tickets/end', '');
  await db.put('members/end', '');
  const ticketCounts = await countsOverTime(db, TICKETS, from, 'tickets/end');
  const memberCounts = await countsOverTime(db, MEMBERS, from, 'members/end');
  expect(Math.max(...ticketCounts)).toBe(MAX_TICKETS);
  expect(Math.min(...memberCounts)).toBe(1);
});
