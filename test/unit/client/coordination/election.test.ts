import { expect, test } from 'vitest';

import { connect, type Entry } from '../../../../src/client/index.ts';
import { leftoverKeysAndLeases, waitForContenders } from '../../../support/wait-queues.ts';
import { StoreNode } from '../store-node.ts';

async function nextOf(leaders: AsyncIterator<Entry, void>): Promise<string | undefined> {
  const { value } = await leaders.next();
  return value?.text();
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
  stop.abort();
  expect(await nextOf(leaders)).toBeUndefined();
  expect(await leftoverKeysAndLeases(db)).toEqual([]);
});

test('a new observer gets the current leader', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const election = db.election('primary');
  await using leadership = await election.campaign('a');
  for await (const leader of election.observe()) {
    expect([leader.text(), leader.createRevision]).toEqual(['a', leadership.token]);
    break;
  }
});
