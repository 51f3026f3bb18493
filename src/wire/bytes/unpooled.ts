/**
 * Node.js cuts small buffers from shared blocks of `Buffer.poolSize`, and each keeps its whole block in
 * memory. So bytes that wait in a queue or a cache, which counts their length, must not come from there.
 */

/**
 * Runs `task`, which must be synchronous. Each buffer that it allocates has its own memory, also within
 * libraries.
 */
export function withoutPool<T>(task: () => T): T {
  const { poolSize } = Buffer;
  Buffer.poolSize = 0;
  try {
    return task();
  } finally {
    Buffer.poolSize = poolSize;
  }
}

/**
 * Returns the bytes, or a copy if they are less than half of the memory that they keep and may be from the
 * pool.
 */
export function copyIfPooled(bytes: Uint8Array): Uint8Array {
  const retainedBytes = Math.min(bytes.buffer.byteLength, Buffer.poolSize);
  return 2 * bytes.length < retainedBytes ? withoutPool(() => Buffer.from(bytes)) : bytes;
}
