/**
 * Stores a record of each failover, in which the cluster lost its leader and elected a new one. The new leader writes
 * the record to the logbook, under the time of the last message from the old leader. A leadership transfer does not count as a failover.
 */
import type { KvClient } from '../../api/local-client.ts';
import type { Millis } from '../../raft/contract/types.ts';
import { writeToLogbook } from '../events/logbook.ts';
import type { HostClock } from '../host/node-host.ts';
import type { Failover } from '../loop/leader-view.ts';
import type { Logger } from '../host/logger.ts';

const TIMEOUT_MS = 10_000;

export interface FailoverRecord extends Pick<Failover, 'from' | 'fromTerm' | 'to' | 'term'> {
  /** Milliseconds from the last message of the old leader until the new leader noticed the failure. */
  readonly noticedMs: Millis;
  readonly electedMs: Millis;
  /** Milliseconds from the last message of the old leader until the new leader could answer requests. */
  readonly servedMs: Millis;
  /** Present if `quorate recover` has ended the outage. The times then count from when the leader was missed. */
  readonly recovery?: RecoveryRecord;
}

export interface RecoveryRecord {
  /** False if the outage began earlier than the record says, because no survivor had seen a leader since its start. */
  readonly isStartKnown: boolean;
  readonly isLossless: boolean;
  /** Every write that was acknowledged before this time, in milliseconds since 1970, was kept; null if unknown. */
  readonly completeUntilMs: number | null;
}

export interface FailoverRecorderDeps {
  readonly clock: HostClock;
  /** Returns milliseconds since 1970. If undefined, as in the simulator, no failover records are written. */
  readonly wallNow: (() => number) | undefined;
  readonly log: Logger;
  readonly client: KvClient;
}

export class FailoverRecorder {
  readonly #node: FailoverRecorderDeps;

  constructor(node: FailoverRecorderDeps) {
    this.#node = node;
  }

  /**
   * Records the failover after this node has won the election. A failed write is not retried. The write is deferred
   * with a timer, because this method is called from within the node's event loop.
   */
  onElected(failover: Failover, leaderContactAt: Millis): void {
    const { clock, wallNow, log } = this.#node;
    if (wallNow === undefined) return;
    const electedAt = clock.now();
    const since =
      failover.from === failover.to ? failover.lostAt : Math.min(failover.lostAt, leaderContactAt);
    clock.schedule(0, () => {
      this.#record(failover, since, electedAt, wallNow).catch((error: unknown) =>
        log.warn({ err: error }, 'a leader was elected, but the record of the failover could not be stored'),
      );
    });
  }

  async #record(
    { lostAt, ...change }: Failover,
    since: Millis,
    electedAt: Millis,
    wallNow: () => number,
  ): Promise<void> {
    const { clock, client } = this.#node;
    await client.read({
      timeoutMs: TIMEOUT_MS,
      level: 'linearizable',
      minRevision: 0,
      query: { type: 'get', keys: [] },
    });
    const servedMs = clock.now() - since;
    const details: FailoverRecord = {
      ...change,
      noticedMs: lostAt - since,
      electedMs: electedAt - since,
      servedMs,
    };
    await writeToLogbook(client, { kind: 'failover', atMs: wallNow() - servedMs, details }, TIMEOUT_MS);
  }
}
