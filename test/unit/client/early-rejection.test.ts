import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, test } from 'vitest';
import { WebSocketServer } from 'ws';

import { connect } from '../../../src/client/index.ts';
import { encodeServerMessages } from '../../../src/wire/messages/client-codec.ts';

test('a rejection that arrives in one packet with the upgrade reaches the application', async () => {
  const upgrader = new WebSocketServer({ noServer: true });
  await using server = createServer().on('upgrade', (request, tcp, head) => {
    tcp.cork();
    upgrader.handleUpgrade(request, tcp, head, (socket) => {
      const rejection = {
        code: 'PROTOCOL_MISMATCH',
        message: 'told at once',
        outcome: 'not-applied',
      } as const;
      socket.send(encodeServerMessages([{ type: 'failed', id: 0, ...rejection, details: {} }]));
      socket.close();
      tcp.uncork();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = server.address();
  if (address === null || typeof address === 'string') expect.unreachable('the server has a port');
  await expect(connect(`quorate://127.0.0.1:${address.port}`)).rejects.toThrow('told at once');
});
