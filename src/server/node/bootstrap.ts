import { QuorateError } from '../../wire/errors.ts';
import type { RunningNode } from '../node/node.ts';

/**
 * Bootstraps a cluster unless the node has one, and resolves when the node is ready. It does not wait for an
 * existing cluster to object, so the caller must know that there is none.
 */
export async function bootstrapAndAwaitReady(node: RunningNode): Promise<void> {
  const bootstrapped = node.init({ minUptimeMs: 0 }).catch((cause: unknown) => {
    if (!QuorateError.is(cause) || cause.code !== 'TIMEOUT') throw cause;
    const message = `${node.id} did not start in time; waiting for ${node.status().waitingFor}`;
    throw new QuorateError('TIMEOUT', message, { cause });
  });
  // `init` notices its success only at its next attempt, and the node may be ready before that.
  await Promise.race([node.ready, bootstrapped.then(() => node.ready)]);
}
