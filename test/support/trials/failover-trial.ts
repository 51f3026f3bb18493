/**
 * Measures what clients notice when the leader ends, in one trial each for a crash and a graceful stop. After
 * a trial the node runs again and the cluster is complete.
 */

import type { Cluster } from '../harness/cluster.ts';
import { waitFor } from '../harness/wait-for.ts';

export interface Writer {
  put(key: string, value: string): Promise<unknown>;
}

interface TrafficReport {
  readonly slowestWriteMs: number;
  readonly longestGapMs: number;
  readonly writes: number;
  readonly errors: readonly string[];
}

const WRITERS = 8;
/** The number of writes before and after a graceful stop. */
const WRITES_AROUND = 200;
const WAIT_TIMEOUT_MS = 20_000;

/**
 * Returns the milliseconds from SIGKILL of the leader to the first acknowledgement of a write that began
 * after it.
 */
export async function killLeaderTrial(cluster: Cluster, db: Writer): Promise<number> {
  const leader = await cluster.leader();
  const killedAt = performance.now();
  const gone = leader.kill9();
  await firstAcknowledged(db, killedAt + WAIT_TIMEOUT_MS);
  const failoverMs = performance.now() - killedAt;
  await gone;
  await leader.start();
  await cluster.fullyRecovered();
  return failoverMs;
}

async function firstAcknowledged(db: Writer, deadline: number): Promise<unknown> {
  for (;;) {
    try {
      return await db.put('failover/kill', 'x');
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
  }
}

/**
 * Stops the leader with SIGTERM while clients write continuously. Returns the slowest write, the longest time
 * without any acknowledgement, and every error.
 */
export async function stopLeaderTrial(cluster: Cluster, db: Writer): Promise<TrafficReport> {
  const leader = await cluster.leader();
  const traffic = new Traffic(db);
  await traffic.acknowledge(WRITES_AROUND);
  traffic.watch();
  await leader.stop();
  await traffic.acknowledge(WRITES_AROUND);
  const felt = await traffic.end();
  await leader.start();
  await cluster.fullyRecovered();
  return felt;
}

/** Clients that write sequentially without pauses. Collects their latencies and errors since `watch`. */
class Traffic {
  #running = true;
  #writes = 0;
  #slowestWriteMs = 0;
  #longestGapMs = 0;
  #lastAt = performance.now();
  #errors: string[] = [];
  readonly #lanes: readonly Promise<void>[];

  constructor(db: Writer) {
    this.#lanes = Array.from({ length: WRITERS }, (_, lane) => this.#write(db, `failover/stop/${lane}`));
  }

  watch(): void {
    this.#writes = 0;
    this.#slowestWriteMs = 0;
    this.#longestGapMs = 0;
    this.#errors = [];
  }

  /** Resolves after this number of further acknowledgements. */
  async acknowledge(count: number): Promise<void> {
    const goal = this.#writes + count;
    await waitFor(`${count} writes`, () => (this.#writes >= goal ? true : undefined), WAIT_TIMEOUT_MS);
  }

  async end(): Promise<TrafficReport> {
    this.#running = false;
    await Promise.all(this.#lanes);
    return {
      slowestWriteMs: this.#slowestWriteMs,
      longestGapMs: this.#longestGapMs,
      writes: this.#writes,
      errors: this.#errors,
    };
  }

  async #write(db: Writer, key: string): Promise<void> {
    while (this.#running) {
      const begunAt = performance.now();
      try {
        await db.put(key, 'x');
        this.#acknowledged(begunAt, performance.now());
      } catch (error) {
        this.#errors.push(String(error));
      }
    }
  }

  #acknowledged(begunAt: number, now: number): void {
    this.#writes += 1;
    this.#slowestWriteMs = Math.max(this.#slowestWriteMs, now - begunAt);
    this.#longestGapMs = Math.max(this.#longestGapMs, now - this.#lastAt);
    this.#lastAt = now;
  }
}
