import { expect, test } from 'vitest';

import { connectWithPlatform } from '../../../src/client/connect.ts';
import { connect } from '../../../src/client/index.ts';
import type { Platform } from '../../../src/client/requests/platform.ts';
import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { encodeWatchEvents } from '../../../src/wire/messages/watch-events.ts';
import { nodePlatform } from '../../support/node-platform.ts';
import { putResponse, record, ScriptedNode } from './scripted-node.ts';

test('if a write response arrives together with its watch event, the next write is sent before the event is delivered', async () => {
  const order: string[] = [];
  const platform: Platform = {
    ...nodePlatform,
    openSocket: (url, subprotocol, events) => {
      const socket = nodePlatform.openSocket(url, subprotocol, events);
      return {
        send: (frame) => {
          order.push('a frame leaves');
          socket.send(frame);
        },
        close: () => socket.close(),
      };
    },
  };
  let told: ServerMessage[] = [];
  await using node = await ScriptedNode.start({
    watch: ({ id }) => {
      const events = encodeWatchEvents([{ type: 'put', record: record('a', '1', 2), previous: null }]);
      told = [{ type: 'events', ids: [id], revision: 2, more: false, events }];
    },
    write: ({ id }, to) => {
      to.send(putResponse(id), ...told.splice(0));
      // One more frame in the same turn.
      to.send({ type: 'pong', nonce: 0, revision: 0 });
    },
  });
  await using db = await connectWithPlatform(platform, node.url, { sessions: false });
  const watch = db.watch('a', { from: 2 });
  const heard = watch[Symbol.asyncIterator]()
    .next()
    .then(() => order.push('a watcher hears'));
  await node.waitForMessage('watch');
  order.length = 0;
  await db.put('a', '1');
  await db.put('b', '2');
  await heard;
  expect(order).toEqual(['a frame leaves', 'a frame leaves', 'a watcher hears']);
});

test('when close has returned, the watch loops of the client have ended', async () => {
  // No node is reachable, so the call waits only for this.
  const db = await connect('quorate://127.0.0.1:1', { lazy: true });
  let isOver = false;
  const batches = db.watch('a', { from: 1 })[Symbol.asyncIterator]();
  const watching = batches.next().then(({ done }) => (isOver = done === true));
  const verifying = db.get('a').catch(() => {});
  await db.close();
  await verifying;
  expect(isOver).toBe(true);
  await watching;
});
