import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { connect as connectToCluster } from 'quorate-kv';

import type { Attack } from '../attack.ts';

interface Size {
  readonly gets: number;
}

/** JSON needs six characters for each of these bytes. */
const VALUE = new Uint8Array(1024 * 1024).fill(1);
const LINGER_MS = 2_000;

export const attack: Attack<Size> = {
  title: 'HTTP responses that their client never reads',
  full: { gets: 2_500 },
  small: { gets: 200 },
  async run({ cluster, leader, size, localAddress, signal }) {
    const db = await connectToCluster(cluster.endpoints, { timeoutMs: 30_000 });
    await db.put('large', VALUE);
    await db.close();
    const [host = '', port] = leader.client.split(':');
    const request = `GET /v1/kv/?prefix=large HTTP/1.1\r\nHost: ${leader.client}\r\n\r\n`;
    for (let count = 0; count < size.gets && !signal.aborted; count += 1) {
      const socket = connect({ host, port: Number(port), localAddress });
      socket.on('error', () => {});
      socket.pause();
      socket.write(request);
      await pause(2);
    }
    await pause(LINGER_MS);
  },
};
