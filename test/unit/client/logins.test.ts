/** What a client does when the credential of an open connection ends. */
import { expect, test } from 'vitest';

import { connect, QuorateError } from '../../../src/client/index.ts';
import { EngineFixture, READ } from './engine-fixture.ts';
import { failedResponse, getResponse, putResponse, ScriptedNode } from './scripted-node.ts';

test('a read that is rejected with UNAUTHENTICATED is retried on a new connection', async () => {
  await using node = await ScriptedNode.start();
  node.script = {
    read: (message, to) =>
      to.send(
        to === node.connections[0]
          ? failedResponse(message.id, 'UNAUTHENTICATED')
          : getResponse(message, [null]),
      ),
  };
  await using db = await connect(node.url);
  expect(await db.get('a')).toBeUndefined();
});

test('a write whose session has stored UNAUTHENTICATED is retried with a new number', async () => {
  await using node = await ScriptedNode.start();
  const response = { type: 'failure', revision: 7, failure: { code: 'UNAUTHENTICATED' } } as const;
  node.script = {
    read: (message, to) => to.send(getResponse(message, [])),
    write: ({ id, sequence }, to) => {
      if (node.writes.length === 1) return to.destroy();
      to.send(sequence === 1 ? { type: 'writeResponse', id, term: 1, response } : putResponse(id, 8));
    },
  };
  await using db = await connect(node.url, { timeoutMs: 30_000 });
  await db.put('a', '1');
  expect(node.writes.map(({ sequence }) => sequence)).toEqual([1, 1, 2]);
});

test.each(['UNAUTHENTICATED', 'PROTOCOL_MISMATCH'] as const)(
  'calls end with %s only when most members reject the handshake, also if another one is down',
  (code) => {
    const fixture = EngineFixture.threeNodes();
    const close = (address: string): void => {
      fixture.engine.lost(fixture.connection(address), new QuorateError(code, 'rejected'), fixture.now);
      fixture.drain();
    };
    fixture.watch({}, Infinity);
    const read = fixture.submit(READ, 60_000);
    for (const address of ['a:1', 'b:1', 'c:1']) close(address);
    fixture.advance(500);
    fixture.disconnect('a:1');
    close('b:1');
    expect([fixture.result(read), fixture.watchUpdates]).toEqual([undefined, []]);
    close('c:1');
    expect(fixture.result(read)).toBe(`${code} not-applied`);
    expect(fixture.watchUpdates).toMatchObject([{ type: 'ended', error: { code } }]);
  },
);
