/** What a client does when the credential of an open connection ends. */
import { expect, test } from 'vitest';

import { connect, QuorateError } from '../../../src/client/index.ts';
import { EngineBench, READ } from './engine-fixture.ts';
import { failed, found, ScriptedNode, written } from './scripted-node.ts';

test('a read that is rejected with UNAUTHENTICATED is retried on a new connection', async () => {
  await using node = await ScriptedNode.start();
  node.script = {
    read: (message, to) =>
      to.say(to === node.conversations[0] ? failed(message.id, 'UNAUTHENTICATED') : found(message, [null])),
  };
  await using db = await connect(node.url);
  expect(await db.get('a')).toBeUndefined();
});

test('a write whose session has stored UNAUTHENTICATED is retried with a new number', async () => {
  await using node = await ScriptedNode.start();
  const response = { type: 'failure', revision: 7, failure: { code: 'UNAUTHENTICATED' } } as const;
  node.script = {
    read: (message, to) => to.say(found(message, [])),
    write: ({ id, sequence }, to) => {
      if (node.writes.length === 1) return to.cut();
      to.say(sequence === 1 ? { type: 'writeResponse', id, term: 1, response } : written(id, 8));
    },
  };
  await using db = await connect(node.url, { timeoutMs: 30_000 });
  await db.put('a', '1');
  expect(node.writes.map(({ sequence }) => sequence)).toEqual([1, 1, 2]);
});

test.each(['UNAUTHENTICATED', 'PROTOCOL_MISMATCH'] as const)(
  'calls end with %s only when most members reject the handshake, also if another one is down',
  (code) => {
    const bench = EngineBench.threeNodes();
    const close = (address: string): void => {
      bench.engine.lost(bench.connection(address), new QuorateError(code, 'rejected'), bench.now);
      bench.drain();
    };
    bench.watch({}, Infinity);
    const read = bench.submit(READ, 60_000);
    for (const address of ['a:1', 'b:1', 'c:1']) close(address);
    bench.pass(500);
    bench.cut('a:1');
    close('b:1');
    expect([bench.result(read), bench.news]).toEqual([undefined, []]);
    close('c:1');
    expect(bench.result(read)).toBe(`${code} not-applied`);
    expect(bench.news).toMatchObject([{ type: 'ended', error: { code } }]);
  },
);
