/**
 * The thread of `ThreadedHash`. Each message is a view of shared memory to hash, which it acknowledges with
 * null, or null, to which it responds with the digest.
 */
import { createHash } from 'node:crypto';
import { parentPort, workerData } from 'node:worker_threads';

const hash = createHash(String(workerData));
parentPort?.on('message', (bytes: Uint8Array | null) => {
  if (bytes !== null) hash.update(bytes);
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- that rule is about windows
  parentPort?.postMessage(bytes === null ? hash.digest() : null);
});
