import { connect } from 'quorate-kv';
import type { WebSocket } from 'ws';

import { encodeClientMessages } from '../../../../src/wire/messages/client-codec.ts';
import type { Attack } from '../attack.ts';
import { connectRaw } from '../raw-client.ts';

interface Size {
  readonly clients: number;
  readonly reads: number;
}

const MIB = 1024 * 1024;
const KEY = Buffer.from('large');
const TIMEOUT_MS = 60_000;
const PING_EVERY_MS = 5_000;

export const attack: Attack<Size> = {
  title: 'large values that many clients read at the same time',
  full: { clients: 300, reads: 3 },
  small: { clients: 30, reads: 2 },
  nodeArgs: ['--client-memory-bytes', `${6 * MIB}`],
  isHonest: true,
  async run({ cluster, leader, size, localAddress }) {
    const db = await connect(cluster.endpoints, { timeoutMs: 30_000 });
    await db.put('large', new Uint8Array(MIB));
    await db.close();
    const sockets = await Promise.all(
      Array.from({ length: size.clients }, () => connectRaw(leader.client, localAddress)),
    );
    const query = { type: 'get', keys: [KEY] } as const;
    const read = {
      timeoutMs: TIMEOUT_MS,
      level: 'linearizable' as const,
      minRevision: 0,
      query,
    };
    const reads = Array.from({ length: size.reads }, (_, at) => ({
      type: 'read' as const,
      id: at + 1,
      ...read,
    }));
    // The node disconnects clients that say nothing for 30 s.
    const pings = setInterval(() => {
      for (const socket of sockets) socket.send(encodeClientMessages([{ type: 'ping', nonce: 1 }]));
    }, PING_EVERY_MS);
    const bytes = await Promise.all(
      sockets.map(async (socket) => {
        socket.send(encodeClientMessages(reads));
        return await bytesTaken(socket, size.reads * MIB);
      }),
    );
    clearInterval(pings);
    const left = bytes.filter((each) => each < size.reads * MIB).length;
    if (left > 0) {
      throw new Error(`${left} of ${size.clients} clients did not receive their complete response`);
    }
  },
};

/** Resolves when enough bytes were received, or when the node has closed the connection. */
function bytesTaken(socket: WebSocket, enough: number): Promise<number> {
  let bytes = 0;
  return new Promise((resolve) => {
    socket.on('close', () => resolve(bytes));
    socket.on('message', (data) => {
      bytes += Buffer.isBuffer(data) ? data.length : 0;
      if (bytes >= enough) resolve(bytes);
    });
  });
}
