/**
 * Measures the memory that an incomplete WebSocket message occupies. The `ws` library buffers such a message
 * and emits no event until its last byte arrives. So this module counts all bytes received on the connection,
 * and subtracts the bytes of complete messages.
 */
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';

/**
 * The estimated memory overhead of each received buffer. It matters when a client sends each byte separately.
 */
const PIECE_BYTES = 512;
/**
 * If fewer bytes than this are still counted as buffered after a WebSocket message is complete, the count is
 * reset to
 * 0. Such a small remainder may be just the frame headers of a fragmented message, which has up to 16
 *    fragments
 * (websocket-options.ts).
 */
const MAX_LEFTOVER_BYTES = 256;

/**
 * Makes the WebSocket emit `unfinished`, with the buffered size in bytes, whenever more of an incomplete
 * message arrives. When the message is complete, the event is emitted once more with 0.
 */
export function trackPartialMessages(webSocket: WebSocket, connection: Duplex): void {
  let bytes = 0;
  let pieces = 0;
  let reported = 0;
  const onComplete = (length: number): void => {
    bytes -= length + frameHeaderBytes(length);
    pieces = 0;
  };
  webSocket.on('message', (data) => onComplete(Buffer.isBuffer(data) ? data.length : 0));
  for (const event of ['ping', 'pong'] as const) webSocket.on(event, ({ length }) => onComplete(length));
  // This listener runs after `ws` has processed the same data, because `ws` added its own listener first.
  connection.on('data', (piece: Buffer) => {
    bytes = Math.max(0, bytes + piece.length);
    if (pieces === 0 && bytes < MAX_LEFTOVER_BYTES) bytes = 0;
    pieces = bytes > 0 ? pieces + 1 : 0;
    const buffered = bytes + pieces * PIECE_BYTES;
    if (buffered === reported) return;
    reported = buffered;
    webSocket.emit('unfinished', buffered);
  });
}

/**
 * Returns the header size of a masked WebSocket frame with this payload length. Clients always mask (RFC
 * 6455 §5.2).
 */
function frameHeaderBytes(length: number): number {
  if (length < 126) return 6;
  return length < 65_536 ? 8 : 14;
}
