import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { expect, test } from 'vitest';

import { connectWithPlatform } from '../../../src/client/connect.ts';
import { connect } from '../../../src/client/index.ts';
import type { Platform } from '../../../src/client/requests/platform.ts';
import { ignoreStalls } from '../../support/ignore-stalls.ts';
import { nodePlatform } from '../../support/node-platform.ts';
import { putResponse, ScriptedNode } from './scripted-node.ts';

test('an invalid address is rejected immediately, although others are valid', async () => {
  await using node = await ScriptedNode.start();
  for (const host of ['10.0.0.256', 'node.1', 'foo^bar']) {
    await expect(connect(`quorate://${host}:7400,${node.address}`)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: `"${host}:7400" is not a valid endpoint: invalid host name or IP address`,
    });
  }
});

test.each([
  [null, 'null'],
  [['a:7400'], 'an array'],
  [new URL('quorate://a:7400'), 'an object'],
])('connect rejects %o as a URL, and the error shows a valid example', async (given, shown) => {
  const connected: unknown = Reflect.apply(connect, undefined, [given]);
  await expect(connected).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message:
      'the URL must be a string such as ' +
      `"quorate://127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420", not ${shown}`,
  });
});

test('a write succeeds although the member list contains an invalid address', async () => {
  await using node: ScriptedNode = await ScriptedNode.start({
    topology: () => ({
      term: 1,
      leader: 'n1',
      membersIndex: 0,
      isDiskDegraded: false,
      members: [
        { id: 'n1', client: node.address },
        { id: 'n2', client: '10.0.0.256:7400' },
      ],
    }),
    write: ({ id }, to) => to.send(putResponse(id)),
  });
  await using db = await connect(node.url);
  expect(await db.put('a', '1')).toMatchObject({ revision: 2 });
});

test('a node that has accepted the connection but is busy is not connected to again', async () => {
  ignoreStalls();
  let dialed = 0;
  const busy = createServer(() => {
    dialed += 1;
  });
  await once(busy.listen(0, '127.0.0.1'), 'listening');
  const connected = connect(`quorate://127.0.0.1:${portOf(busy)}`, { timeoutMs: 2_500 });
  await expect(connected).rejects.toMatchObject({ code: 'UNAVAILABLE' });
  busy.close();
  expect(dialed).toBe(1);
});

test('if a browser forbids the WebSocket, connect fails with UNAVAILABLE and the reason that the browser gave', async () => {
  ignoreStalls();
  const page: Platform = {
    ...nodePlatform,
    // Chrome does this for `ws://` on a page that was loaded over HTTPS.
    openSocket: () => {
      throw new DOMException('An insecure WebSocket connection may not be initiated.', 'SecurityError');
    },
  };
  await expect(connectWithPlatform(page, 'quorate://a:7400', { timeoutMs: 50 })).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    message: expect.stringContaining('a:7400: cannot open a WebSocket: An insecure WebSocket'),
  });
});

function portOf(server: Server): number {
  const address = server.address();
  if (address === null || typeof address === 'string') {
    throw new Error('the listener is bound but has no TCP address');
  }
  return address.port;
}
