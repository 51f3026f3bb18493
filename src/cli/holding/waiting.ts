/**
 * Prints a notice if `lock` or `elect` waits because the cluster accepts no writes. Waiting for other holders is normal
 * and prints nothing.
 */
import { setInterval } from 'node:timers/promises';
import type { Writable } from 'node:stream';
import { refusesWrites } from '../../health/diagnose.ts';
import { askCluster } from '../cluster/status.ts';
import { toQuorateError } from '../terminal/failure.ts';
import type { Reach } from '../cluster/http-request.ts';

/** Interval between checks of the cluster. It is longer than a failover, so that most failovers print no notice. */
const LOOK_EVERY_MS = 3_000;
const NODE_TIMEOUT_MS = 2_000;

/** Checks the cluster periodically until it has printed its notice or is disposed of. */
export class WaitingNotice implements Disposable {
  readonly #over = new AbortController();

  constructor(stderr: Writable, what: string, reach: Reach) {
    // Ignore the rejection: `#watch` rejects with an abort error when this object is disposed of.
    this.#watch(stderr, what, reach).catch(() => {});
  }

  /** Polls the cluster until it refuses writes, prints the reason once, and returns. */
  async #watch(stderr: Writable, what: string, reach: Reach): Promise<void> {
    const { signal } = this.#over;
    for await (const _ of setInterval(LOOK_EVERY_MS, undefined, { signal })) {
      const why = await reasonAt(reach);
      signal.throwIfAborted();
      if (why === null) continue;
      stderr.write(`waiting for ${what}: ${why}\n`);
      return;
    }
  }

  [Symbol.dispose](): void {
    this.#over.abort();
  }
}

async function reasonAt(reach: Reach): Promise<string | null> {
  try {
    return refusesWrites(await askCluster(reach, NODE_TIMEOUT_MS));
  } catch (error) {
    return toQuorateError(error).message;
  }
}
