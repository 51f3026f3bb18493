/** The WebSocket options and close codes that both the dialing and the accepting side of a connection use. */
import type { FrameSocket } from './frame-socket.ts';

/** The WebSocket close code for an endpoint that is shutting down (RFC 6455 §7.4.1). */
export const CLOSE_GOING_AWAY = 1001;
export const CLOSE_POLICY = 1008;
/** The WebSocket close code "Unauthorized", as registered with IANA. */
export const CLOSE_UNAUTHORIZED = 3000;

/**
 * The maximum length of a close reason. A close frame holds 125 bytes, of which the code takes two (RFC
 * 6455 §5.5).
 */
const MAX_CLOSE_REASON_BYTES = 123;

/**
 * The assumed size of the smallest TCP segments, in bytes, close to the IPv4 minimum. On a very slow link,
 * each read from the socket may return just one such segment.
 */
const SEGMENT_BYTES = 512;

/**
 * The assumed average size of the fragments of a message. Quorate never fragments messages, but browsers and
 * proxies do. Chromium's fragments average 64 KiB.
 */
const FRAGMENT_BYTES = 16 * 1_024;

export interface SocketLimits {
  readonly perMessageDeflate: false;
  readonly maxPayload: number;
  readonly maxFragments: number;
  readonly maxBufferedChunks: number;
  /** How long ws waits for the other side's close frame before it destroys the socket. */
  readonly closeTimeout: number;
}

export function socketLimits(maxFrameBytes: number): SocketLimits {
  return {
    perMessageDeflate: false,
    maxPayload: maxFrameBytes,
    // The `ws` default of 16,384 would let an attacker waste memory with tiny fragments.
    maxFragments: 16 + Math.ceil(maxFrameBytes / FRAGMENT_BYTES),
    // `ws` limits how many socket reads ("chunks") it buffers for one frame. Allow enough for the largest
    // frame to arrive one small TCP segment at a time. A fixed limit of 1,024 would reject frames above
    // 1.4 MiB on slow links.
    maxBufferedChunks: 1_024 + Math.ceil(maxFrameBytes / SEGMENT_BYTES),
    closeTimeout: 5_000,
  };
}

/**
 * Sets a WebSocket frame's mask to zeros, which makes `ws` skip the XOR on both sides. As a result, `send`
 * never modifies the caller's bytes. This is safe between our own processes, because masking only protects
 * proxies from malicious web pages (RFC 6455 §10.3).
 */
export function zeroMask(mask: Buffer): void {
  mask.fill(0);
}

/** Closes a connection with a reason, shortened to fit into a close frame. */
export function closeWith(socket: FrameSocket, code: number, reason: string): void {
  const bytes = Buffer.from(reason, 'utf8').subarray(0, MAX_CLOSE_REASON_BYTES);
  // If the truncation split a multi-byte character, drop the remainder, because the reason must be valid
  // UTF-8.
  socket.close(code, bytes.toString('utf8').replace(/\uFFFD+$/u, ''));
}
