/**
 * Determines how much of an incomplete WebSocket message has arrived. `ws` keeps it in memory and reports nothing
 * before the last byte. So this counts the bytes of the connection, minus those of complete messages.
 */
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';

/**
 * The estimated memory overhead of each received buffer. It is counted because a client may send each byte separately.
 */
const PIECE_BYTES = 512;
/**
 * Fewer bytes than this that are left over after a complete message are not counted. They may be the headers of that
 * message's fragments, of which there are at most 16 (socket-options.ts).
 */
const REST_BYTES = 256;

/**
 * Emits `unfinished` on the WebSocket after each piece of an incomplete message, and once with 0 when it is complete.
 */
export function tellUnfinished(webSocket: WebSocket, connection: Duplex): void {
  let bytes = 0;
  let pieces = 0;
  let told = 0;
  const whole = (length: number): void => {
    bytes -= length + headBytes(length);
    pieces = 0;
  };
  webSocket.on('message', (data) => whole(Buffer.isBuffer(data) ? data.length : 0));
  for (const event of ['ping', 'pong'] as const) webSocket.on(event, ({ length }) => whole(length));
  // This listener runs after `ws` has processed the same data, because `ws` added its own listener first.
  connection.on('data', (piece: Buffer) => {
    bytes = Math.max(0, bytes + piece.length);
    if (pieces === 0 && bytes < REST_BYTES) bytes = 0;
    pieces = bytes > 0 ? pieces + 1 : 0;
    const held = bytes + pieces * PIECE_BYTES;
    if (held === told) return;
    told = held;
    webSocket.emit('unfinished', held);
  });
}

/** The length of a frame header with a mask, which all clients use (RFC 6455 §5.2). */
function headBytes(length: number): number {
  if (length < 126) return 6;
  return length < 65_536 ? 8 : 14;
}
