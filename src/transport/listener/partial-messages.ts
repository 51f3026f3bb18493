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
const MAX_FRAME_HEADER_BYTES = 14;

/**
 * Makes the WebSocket emit `unfinished`, with the buffered size in bytes, whenever more of an incomplete
 * message arrives. When the message is complete, the event is emitted once more with 0.
 */
export function trackPartialMessages(webSocket: WebSocket, connection: Duplex, maxFragments: number): void {
  let bytes = 0;
  let pieces = 0;
  /** The size of the pings and pongs between fragments. They stay in memory with the fragments' buffers. */
  let controlBytes = 0;
  let hasMessageEnded = false;
  let reported = 0;
  webSocket.on('message', (data) => {
    bytes -= frameBytes(Buffer.isBuffer(data) ? data.length : 0);
    hasMessageEnded = true;
  });
  const onControlFrame = ({ length }: Buffer): void => {
    bytes -= frameBytes(length);
    controlBytes += frameBytes(length);
  };
  webSocket.on('ping', onControlFrame).on('pong', onControlFrame);
  // This listener runs after `ws` has processed the same data, because `ws` added its own listener first.
  connection.on('data', (piece: Buffer) => {
    bytes = Math.max(0, bytes + piece.length);
    if (hasMessageEnded) {
      // `ws` does not tell how many fragments the message had, so a small remainder may be just their headers.
      bytes = bytes < maxFragments * MAX_FRAME_HEADER_BYTES ? 0 : Math.min(bytes, piece.length);
    }
    if (hasMessageEnded || bytes === 0) {
      pieces = 0;
      controlBytes = 0;
    }
    hasMessageEnded = false;
    if (bytes > 0) pieces += 1;
    const buffered = bytes + controlBytes + pieces * PIECE_BYTES;
    if (buffered === reported) return;
    reported = buffered;
    webSocket.emit('unfinished', buffered);
  });
}

/** Returns the size of a masked frame with this payload length. Clients always mask (RFC 6455 §5.2). */
function frameBytes(length: number): number {
  if (length < 126) return length + 6;
  return length + (length < 65_536 ? 8 : MAX_FRAME_HEADER_BYTES);
}
