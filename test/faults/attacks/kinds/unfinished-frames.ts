import { once } from 'node:events';
import { type RequestOptions, request } from 'node:http';
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

import type { Attack } from '../attack.ts';
import { pack, uint } from '../raw-client.ts';

interface Size {
  readonly frames: number;
  readonly bodies: number;
  readonly keptMiB: number;
}

const MIB = 1024 * 1024;
/** The default limit of a request, minus its envelope. */
const BYTES = 1.5 * MIB - 1024;
const HELLO = pack([[0, 1, 1, 'attack', null]]);
const LINGER_MS = 2_000;

export const attack: Attack<Size> = {
  title: 'large messages that all lack their last byte',
  full: { frames: 700, bodies: 300, keptMiB: 520 },
  small: { frames: 40, bodies: 20, keptMiB: 17 },
  nodeArgs: ['--client-memory-bytes', `${24 * MIB}`],
  async run({ leader, size, localAddress, signal }) {
    const [host = '', port] = leader.client.split(':');
    const at = { host, port: Number(port), localAddress, agent: false };
    const sockets: Socket[] = [];
    for (let count = 0; count < size.frames + size.bodies && !signal.aborted; count += 1) {
      const send = count < size.frames ? sendFrame : sendBody;
      const socket = await send(at);
      socket?.on('error', () => {});
      if (socket !== null) sockets.push(socket);
    }
    await pause(LINGER_MS);
    const keptMiB = (sockets.filter(({ destroyed }) => !destroyed).length * BYTES) / MIB;
    if (keptMiB > size.keptMiB) throw new Error(`the node keeps ${Math.round(keptMiB)} MiB of messages`);
  },
};

async function sendFrame(at: RequestOptions) {
  const upgrade = request({
    ...at,
    headers: {
      connection: 'Upgrade',
      upgrade: 'websocket',
      'sec-websocket-version': '13',
      'sec-websocket-key': Buffer.alloc(16).toString('base64'),
      'sec-websocket-protocol': 'quorate.client.v1',
    },
  });
  const opened = new Promise<Socket | null>((resolve) => {
    upgrade.once('upgrade', (_response, socket) => resolve(socket));
    // On a busy machine this process is too slow for some of the handshakes.
    upgrade.once('response', () => resolve(null)).once('error', () => resolve(null));
  });
  upgrade.end();
  const socket = await opened;
  if (socket === null) return null;
  socket.resume();
  socket.write(Buffer.concat([frameHead(HELLO.length), HELLO, frameHead(BYTES + 1), Buffer.alloc(BYTES)]));
  return socket;
}

/** The head of a binary frame whose mask is zero (RFC 6455 §5.2). */
function frameHead(length: number) {
  return Buffer.concat([Buffer.of(0x82, 0x80 | 127), uint(length, 8), Buffer.alloc(4)]);
}

async function sendBody(at: RequestOptions) {
  const put = request({
    ...at,
    method: 'PUT',
    path: '/v1/kv/large',
    headers: { 'content-length': BYTES + 1 },
  });
  put.on('error', () => {});
  put.write(Buffer.alloc(BYTES));
  const [socket] = await once(put, 'socket');
  return socket;
}
