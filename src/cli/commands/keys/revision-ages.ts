/** Asks how long ago revisions were created. */

import type { CommandContext } from '../../arguments/context.ts';
import { nodeClient } from '../../cluster/node-client.ts';

/** The limit of the route `ages`. */
const REVISIONS_IN_REQUEST = 100;
/** Ages only add to a result, so an unresponsive node must not delay it for long. */
const MAX_WAIT_MS = 2_000;

/**
 * Returns the approximate age in milliseconds of each revision that some node knows. It asks all nodes,
 * because one that has restarted knows less. Never rejects.
 */
export async function fetchRevisionAgesMs(
  { db, connection, timeoutMs }: CommandContext,
  revisions: readonly number[],
): Promise<ReadonlyMap<number, number>> {
  const agesMs = new Map<number, number>();
  const complete = new AbortController();
  const timeout = AbortSignal.timeout(Math.min(timeoutMs, MAX_WAIT_MS));
  timeout.addEventListener('abort', () => complete.abort());
  const ask = async (address: string): Promise<void> => {
    for (let first = 0; first < revisions.length; first += REVISIONS_IN_REQUEST) {
      const asked = revisions.slice(first, first + REVISIONS_IN_REQUEST);
      const options = { node: address, signal: complete.signal };
      const { ages } = await nodeClient(connection).call('ages', { revisions: asked.join() }, options);
      for (const [index, revision] of asked.entries()) {
        const age = ages[index] ?? null;
        if (age !== null) agesMs.set(revision, Math.round((age.minMs + age.maxMs) / 2));
      }
    }
    if (agesMs.size === revisions.length) complete.abort();
  };
  await Promise.allSettled(db.status().endpoints.map(({ address }) => ask(address)));
  return agesMs;
}
