/** Sends client frames without the limits of the SDK, as any program can (docs/reference/protocol.md). */
import { once } from 'node:events';
import { WebSocket } from 'ws';

export type Wire = null | boolean | number | string | Uint8Array | readonly Wire[];

const HELLO = [0, 1, 1, 'attack', null];

/** Encodes the types that occur in frames as MessagePack. */
export function pack(value: Wire): Buffer {
  if (value === null) return Buffer.of(0xc0);
  if (typeof value === 'boolean') return Buffer.of(value ? 0xc3 : 0xc2);
  if (typeof value === 'number') {
    return value < 0x80 ? Buffer.of(value) : Buffer.concat([Buffer.of(0xce), uint(value, 4)]);
  }
  if (typeof value === 'string') return withHeader(0xdb, Buffer.from(value));
  if (value instanceof Uint8Array) return withHeader(0xc6, value);
  return Buffer.concat([Buffer.of(0xdd), uint(value.length, 4), ...value.map(pack)]);
}

function withHeader(type: number, bytes: Uint8Array) {
  return Buffer.concat([Buffer.of(type), uint(bytes.length, 4), bytes]);
}

/** Encodes an unsigned big-endian integer of `length` bytes. */
export function uint(value: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  bytes.writeUIntBE(value, Math.max(0, length - 6), Math.min(6, length));
  return bytes;
}

/** Connects to `address` (`host:port`) and sends the hello. The node's responses are read and ignored. */
export async function connectRaw(address: string, localAddress: string): Promise<WebSocket> {
  const socket = new WebSocket(`ws://${address}`, 'quorate.client.v1', {
    localAddress,
    perMessageDeflate: false,
  });
  socket.on('error', () => {});
  await once(socket, 'open');
  socket.send(pack([HELLO]));
  return socket;
}

/** Resolves when the node has read everything sent so far, which its response to a ping proves. */
export async function pingRoundTrip(socket: WebSocket): Promise<void> {
  if (socket.readyState !== socket.OPEN) return;
  await new Promise((resolve) => {
    const done = () => resolve(socket.off('close', done).off('pong', done));
    socket.on('close', done).on('pong', done);
    socket.ping();
  });
}
