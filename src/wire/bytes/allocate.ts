/**
 * Allocates an uninitialized buffer, which the caller must overwrite completely. Node.js takes it from a pool without
 * zeroing it, which makes encoding a put of 256 bytes three to five times as fast (Node 20). In browsers it is a plain
 * `Uint8Array`.
 */
export const allocate: (bytes: number) => Uint8Array =
  typeof Buffer === 'undefined' ? (bytes) => new Uint8Array(bytes) : (bytes) => Buffer.allocUnsafe(bytes);
