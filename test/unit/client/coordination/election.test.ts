import { once } from 'node:events';
import { expect, test } from 'vitest';

import { connect, type Entry } from '../../../../src/client/index.ts';
import { waitFor } from '../../../support/harness/wait-for.ts';
import { leftoverKeysAndLeases, waitForContenders } from '../../../support/wait-queues.ts';
import { StoreNode } from '../store-node.ts';

async function nextOf(leaders: AsyncIterator<Entry | undefined, void>): Promise<string> {
  const { done, value } = await leaders.next();
  if (done === true) return 'ended';
  return value === undefined ? 'no leader' : value.text();
}

test('one candidate is the leader, the next one follows when it resigns, and all observers see who it is', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const election = db.election('primary');
  expect(await election.leader()).toBeUndefined();
  const stop = new AbortController();
  const leaders = election.observe({ signal: stop.signal });

  const first = await election.campaign('a');
  expect(await nextOf(leaders)).toBe('a');
  const second = election.campaign('b');
  await waitForContenders(db, '~election/primary#', 2);
  expect((await election.leader())?.createRevision).toBe(first.token);

  await first.proclaim('a, port 2');
  expect(await nextOf(leaders)).toBe('a, port 2');
  await first.resign();
  expect(await nextOf(leaders)).toBe('b');

  const { token } = await second;
  expect(token).toBeGreaterThan(first.token);
  expect(await db.verify({ election: 'primary', token })).toEqual({ holds: true, current: token });
  expect((await db.verify(await second)).holds).toBe(true);
  await expect(first.proclaim('still me')).rejects.toMatchObject({ code: 'FENCED' });
  await (await second).resign();
  expect(await nextOf(leaders)).toBe('no leader');
  stop.abort();
  expect(await nextOf(leaders)).toBe('ended');
  expect(await leftoverKeysAndLeases(db)).toEqual([]);
});

test('a new observer gets the current leader', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const election = db.election('primary');
  await using leadership = await election.campaign('a');
  for await (const leader of election.observe()) {
    expect([leader?.text(), leader?.createRevision]).toEqual(['a', leadership.token]);
    break;
  }
});

test('an observer reports no leader at the start, and after the lease of the leader is revoked', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const election = db.election('primary');
  const leaders = election.observe();
  expect(await nextOf(leaders)).toBe('no leader');
  const { lost } = await election.campaign('a');
  expect(await nextOf(leaders)).toBe('a');
  const leader = await election.leader();
  await Promise.all([once(lost, 'abort'), db.leases.revoke(leader?.lease ?? 0n)]);
  expect(await nextOf(leaders)).toBe('no leader');
});

test('a slow observer that reconnects gets every leader and every vacancy in order', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const election = db.election('primary');
  const leaders = election.observe();
  expect(await nextOf(leaders)).toBe('no leader');
  await (await election.campaign('a')).resign();
  expect(await nextOf(leaders)).toBe('a');
  for (const connection of store.node.connections) connection.destroy();
  await (await election.campaign('b')).resign();
  for (const expected of ['no leader', 'b', 'no leader']) expect(await nextOf(leaders)).toBe(expected);
});

test.each([
  { before: 'a', after: 'no leader' },
  { before: 'a', after: 'b' },
  { before: 'no leader', after: 'b' },
])('an observer goes from $before to $after if the changes between them were compacted', async (states) => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const election = db.election('primary');
  const first = states.before === 'a' ? await election.campaign('a') : undefined;
  const leaders = election.observe();
  expect(await nextOf(leaders)).toBe(states.before);
  await first?.resign();
  await (await election.campaign('missed')).resign();
  if (states.after === 'b') await election.campaign('b');
  store.apply({ type: 'compact', revision: store.revision });
  expect(await nextOf(leaders)).toBe(states.after);
});

test('an observer does not repeat a vacancy after a compaction', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const election = db.election('primary');
  const leaders = election.observe();
  expect(await nextOf(leaders)).toBe('no leader');
  for (const value of ['1', '2', '3']) store.put('other', value);
  store.apply({ type: 'compact', revision: store.revision });
  const next = nextOf(leaders);
  await waitFor('the second snapshot', () => store.queries[1]);
  await election.campaign('a');
  expect(await next).toBe('a');
});
