/** Reads the bodies of HTTP requests. */
import type { IncomingMessage } from 'node:http';
import type { Caller } from '../../kv/contract/caller.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { HttpBodies } from './bodies.ts';

const FIRST_BYTES = 4 * 1024;

/**
 * Reads the body of a request. Rejects with REQUEST_TOO_LARGE if it exceeds `bytesMax`. Until the body is complete, its
 * buffer counts against the client memory limit.
 */
export async function readBody(
  request: IncomingMessage,
  { caller, bodies }: { readonly caller: Caller; readonly bodies: HttpBodies },
  bytesMax: number,
): Promise<Buffer> {
  const { memory } = bodies;
  const held = memory.opened(caller, () => request.destroy(), 'requests');
  // Copy into one growing buffer instead of keeping a list of chunks: a client may send its body in tiny chunks.
  let body: Buffer = Buffer.allocUnsafe(FIRST_BYTES);
  let bytes = 0;
  try {
    for await (const chunk of request.iterator({ destroyOnReturn: false })) {
      const piece = Buffer.isBuffer(chunk) ? chunk : Buffer.from(String(chunk));
      bytes += piece.length;
      if (bytes > bytesMax) break;
      // Yield to other work before copying more of a large body. Copying hundreds of bodies at once would block
      // heartbeats long enough to cause an election.
      if (bytes > FIRST_BYTES) await bodies.turnOf(caller);
      if (bytes > body.length) body = grown(body, Math.max(bytes, 2 * body.length));
      piece.copy(body, bytes - piece.length);
      memory.receives(held, body.length);
    }
  } finally {
    memory.closed(held);
  }
  if (bytes <= bytesMax) return body.subarray(0, bytes);
  // Read and discard the rest of the body, because the next request follows it on this connection.
  request.resume();
  const details = { limit: bytesMax };
  throw new QuorateError('REQUEST_TOO_LARGE', `the body is larger than ${bytesMax} bytes`, { details });
}

function grown(body: Buffer, length: number): Buffer {
  const larger = Buffer.allocUnsafe(length);
  body.copy(larger);
  return larger;
}
