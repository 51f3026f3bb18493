/**
 * Allocates an uninitialized buffer, which the caller must overwrite completely. In Node.js the buffer comes
 * from a pool and is not zeroed, which makes encoding a 256-byte put three to five times as fast.
 * In browsers the buffer is a plain `Uint8Array`.
 */
export const allocateUnsafe: (bytes: number) => Uint8Array =
  typeof Buffer === 'undefined' ? (bytes) => new Uint8Array(bytes) : (bytes) => Buffer.allocUnsafe(bytes);
