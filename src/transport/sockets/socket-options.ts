/** The options of all WebSockets between nodes and clients, on both sides. */
import type { FrameSocket } from './frame-socket.ts';

/** The WebSocket close code for an endpoint that is shutting down (RFC 6455 §7.4.1). */
export const CLOSE_GOING_AWAY = 1001;
export const CLOSE_POLICY = 1008;
/** The WebSocket close code "Unauthorized", as registered with IANA. */
export const CLOSE_UNAUTHORIZED = 3000;

/** A control frame has at most 125 bytes, two of them for the code (RFC 6455 §5.5). */
const CLOSE_REASON_BYTES_MAX = 123;

/** About the smallest TCP segment that IPv4 must transport. On a very slow connection data arrives in such pieces. */
const SEGMENT_BYTES = 512;

export interface SocketLimits {
  readonly perMessageDeflate: false;
  readonly maxPayload: number;
  readonly maxFragments: number;
  readonly maxBufferedChunks: number;
  /** How long ws waits for the other side's close frame before it destroys the socket. */
  readonly closeTimeout: number;
}

export function socketLimits(frameBytesMax: number): SocketLimits {
  return {
    perMessageDeflate: false,
    maxPayload: frameBytesMax,
    // Quorate never fragments messages. The default of 16,384 would allow an attacker to use much memory with tiny
    // fragments.
    maxFragments: 16,
    // The largest frame must be accepted even if it arrives in small TCP segments. With the recommended limit of 1,024
    // chunks, frames above 1.4 MiB would fail.
    maxBufferedChunks: 1_024 + Math.ceil(frameBytesMax / SEGMENT_BYTES),
    closeTimeout: 5_000,
  };
}

/**
 * Masks protect proxies from browsers (RFC 6455 §10.3). Between our own processes a mask of zeros is valid, and ws then
 * skips the XOR on both sides. This also means that `send` never changes the caller's bytes.
 */
export function zeroMask(mask: Buffer): void {
  mask.fill(0);
}

/** Closes a connection with a reason, shortened to fit into a close frame. */
export function closeWith(socket: FrameSocket, code: number, reason: string): void {
  const bytes = Buffer.from(reason, 'utf8').subarray(0, CLOSE_REASON_BYTES_MAX);
  // A character that is cut in the middle would make the frame invalid.
  socket.close(code, bytes.toString('utf8').replace(/\uFFFD+$/u, ''));
}
