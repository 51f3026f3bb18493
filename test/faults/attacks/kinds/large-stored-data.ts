import { on } from 'node:events';
import { connect } from 'quorate-kv';
import type { WebSocket } from 'ws';

import type { Operation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { TxnOperation, TxnStep } from '../../../../src/ops/index.ts';
import { decodeServerFrame } from '../../../../src/wire/messages/client-codec.ts';
import type { Attack } from '../attack.ts';
import { frameOf } from '../many-writes.ts';
import { connectRaw } from '../raw-client.ts';

interface Size {
  readonly keys: number;
  readonly sessions: number;
  readonly touches: number;
}

const MAX_SESSIONS_BYTES = 256 << 20;
const RANGE = { start: Buffer.from('app/'), end: Buffer.from('app0') };
const LARGE = Buffer.from('large');
const WRITE: TxnStep = { type: 'increment', key: Buffer.from('counter'), by: 1n };

export const attack: Attack<Size> = {
  title: 'small requests that read, return or keep large stored data',
  full: { keys: 500, sessions: 150, touches: 300 },
  small: { keys: 50, sessions: 50, touches: 300 },
  async run({ cluster, leader, localAddress, size }) {
    const db = await connect(cluster.endpoints, { timeoutMs: 30_000 });
    const send = async (operation: Operation) =>
      await inNewSession(await connectRaw(leader.client, localAddress), operation);
    await db.put('large', 'v'.repeat(1_400_000));
    await db.put('app/a', '');
    const { revision } = await db.put('app/c', '');
    for (let at = 0; at < size.keys; at += 1) await db.put(`app/b${String(at).padStart(32_000, '0')}`, '');

    // Each scan returns a long key as the place at which to resume.
    const read = {
      type: 'scan',
      range: RANGE,
      limit: 1,
      reverse: false,
      keysOnly: false,
      countOnly: false,
    } as const;
    await send(txn([WRITE, ...times(60, txn(times(60, { type: 'historical', revision, read })))]));
    const compare = {
      target: RANGE,
      operator: '>',
      operand: { type: 'version', number: 0 },
    } as const;
    await send({ ...txn([WRITE]), when: times(128, compare) });
    for (let at = 0; at < size.sessions; at += 1) {
      await send(txn([WRITE, { type: 'get', keys: times(5, LARGE) }]));
    }
    await Promise.all(times(size.touches, 'large').map((key) => db.touch(key, { ttlMs: 60_000 })));
    await db.compact((await db.delete({ prefix: 'app/' })).revision + 1);

    let heldBytes = 0;
    for await (const { responseBytes } of db.sessions.list()) heldBytes += responseBytes;
    await db.close();
    if (heldBytes > MAX_SESSIONS_BYTES) throw new Error(`the sessions hold ${heldBytes} bytes`);
  },
};

function times<T>(length: number, item: T) {
  return Array.from({ length }, () => item);
}

function txn(steps: readonly TxnStep[]): TxnOperation {
  return { type: 'txn', when: [], do: steps, otherwise: [] };
}

/** Sends the operation in a new session, and never acknowledges the response. */
async function inNewSession(socket: WebSocket, operation: Operation) {
  socket.send(frameOf([{ type: 'sessionOpen', ttlMs: 600_000 }]));
  for await (const [frame] of on(socket, 'message', { close: ['close'] })) {
    const decoded = decodeServerFrame(frame, { maxFrameBytes: frame.length, maxElements: frame.length });
    const reply = decoded.ok
      ? decoded.value.find(({ type }) => type === 'writeResponse' || type === 'failed')
      : undefined;
    if (reply === undefined) continue;
    if (reply.type !== 'writeResponse' || reply.response.type !== 'sessionOpen') break;
    socket.send(frameOf([operation], 2, reply.response.session));
  }
  socket.terminate();
}
