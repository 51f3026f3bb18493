/**
 * Allocates the buffers that hold values and history, so that their memory returns to the operating system.
 *
 * An ordinary ArrayBuffer comes from malloc. glibc shrinks its heap only from the top, where the newest data
 * is, so a compaction would release nothing. V8 gives a resizable ArrayBuffer its own memory mapping instead,
 * and unmaps it when the buffer is garbage collected.
 */

/** Returns zero-filled bytes in their own memory mapping. The caller must not resize their buffer. */
export function mappedBytes(length: number): Uint8Array {
  return new Uint8Array(new ArrayBuffer(length, { maxByteLength: length }), 0, length);
}

export function isMapped({ buffer }: Uint8Array): boolean {
  return 'resizable' in buffer && buffer.resizable;
}
