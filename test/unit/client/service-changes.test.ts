import { EventEmitter, on } from 'node:events';
import { expect, test } from 'vitest';

import { connect, type Db } from '../../../src/client/index.ts';
import { ScriptedNode } from './scripted-node.ts';

/** Returns a function that waits for the client's next report. */
function listenTo(db: Db): () => Promise<unknown> {
  const events = new EventEmitter();
  const changes = on(events, 'change');
  db.onServiceChange((change) => events.emit('change', change));
  return async () => (await changes.next()).value?.[0];
}

test('a client reports once that it has lost its nodes or their leader, and once that they are back', async () => {
  await using node = await ScriptedNode.start();
  await using db = await connect(node.url);
  const next = listenTo(db);
  db.onServiceChange(() => expect.unreachable())();
  node.connections[0]?.destroy();
  expect(await next()).toMatchObject({ available: false, error: { code: 'UNAVAILABLE' } });
  expect(await next()).toEqual({ available: true, outageMs: expect.any(Number) });
  const topology = { term: 2, leader: null, membersIndex: 0, isDiskDegraded: false, members: [] };
  node.connections.at(-1)?.send({ type: 'topology', topology });
  expect(await next()).toMatchObject({ available: false, error: { code: 'NO_QUORUM' } });
  expect(db.status().available).toBe(false);
  expect(await listenTo(db)()).toMatchObject({ available: false });
  node.connections.at(-1)?.send({ type: 'topology', topology: { ...topology, leader: 'n1' } });
  expect(await next()).toMatchObject({ available: true });
});

test('a lazy client reports a loss only after its first attempt to connect has failed', async () => {
  await using db = await connect('127.0.0.1:1', { lazy: true });
  const next = listenTo(db);
  db.get('a').catch(() => {});
  expect(await next()).toMatchObject({ error: { message: expect.stringContaining('ECONNREFUSED') } });
});
