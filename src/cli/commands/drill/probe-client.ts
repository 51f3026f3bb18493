/** Clients that write and read at a constant rate during a drill, and record every response. */
import type { Db } from '../../../client/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { ProbeCall } from './client-impact.ts';

/**
 * The drill's test client starts one write and one read at this interval, so its measurements have this
 * resolution. The resulting load on the cluster is negligible.
 */
const PROBE_INTERVAL_MS = 25;
/**
 * Maximum number of calls that the drill's test client has in flight. It equals the SDK's limit of concurrent
 * writes.
 */
const MAX_IN_FLIGHT = 1_000;
/**
 * TTL of the lease that deletes the drill's test keys if this process dies. It must be longer than a
 * failover.
 */
export const TTL_MS = 10_000;
const PREFIX = '~drill-probe/';

export interface LostAndDuplicateWrites {
  /**
   * The keys of acknowledged writes that were lost: the key is missing, or its revision is not the
   * acknowledged one.
   */
  readonly lost: readonly string[];
  /** Writes that took effect more than once. */
  readonly twice: readonly string[];
}

type Lease = Awaited<ReturnType<Db['lease']>>;

export class ProbeClient {
  readonly writes: ProbeCall[] = [];
  readonly reads: ProbeCall[] = [];
  /** The number of reads that missed a write that was acknowledged before they began. */
  stale = 0;
  /** The longest stall of this measuring process. The measured times may be too long by up to this amount. */
  pausedMs = 0;
  readonly #db: Db;
  readonly #lease: Lease;
  readonly #prefix: string;
  /** The acknowledged revision of each key. */
  readonly #acknowledged = new Map<string, number>();
  readonly #open = new Set<Promise<unknown>>();
  readonly #timer: NodeJS.Timeout;
  #newest: string | null = null;
  #count = 0;
  #tickedAt = performance.now();

  private constructor(db: Db, lease: Lease) {
    this.#db = db;
    this.#lease = lease;
    this.#prefix = `${PREFIX}${lease.id}/`;
    this.#timer = setInterval(() => this.#sendWriteAndRead(), PROBE_INTERVAL_MS);
  }

  static async start(db: Db): Promise<ProbeClient> {
    return new ProbeClient(db, await db.lease({ ttlMs: TTL_MS }));
  }

  get acknowledged(): number {
    return this.#acknowledged.size;
  }

  #sendWriteAndRead(): void {
    const now = performance.now();
    this.pausedMs = Math.max(this.pausedMs, Math.round(now - this.#tickedAt) - PROBE_INTERVAL_MS);
    this.#tickedAt = now;
    if (this.#open.size >= MAX_IN_FLIGHT) return;
    this.#count += 1;
    const key = `${this.#prefix}${String(this.#count).padStart(6, '0')}`;
    this.#startTimedCall(this.writes, async () => {
      const { revision } = await this.#db.put(key, '', { lease: this.#lease });
      this.#acknowledged.set(key, revision);
      this.#newest = key;
    });
    const newest = this.#newest;
    if (newest === null) return;
    this.#startTimedCall(this.reads, async () => {
      if ((await this.#db.get(newest)) === undefined) this.stale += 1;
    });
  }

  #startTimedCall(calls: ProbeCall[], run: () => Promise<void>): void {
    const call: Promise<unknown> = timeCall(run)
      .then((result) => calls.push(result))
      .finally(() => this.#open.delete(call));
    this.#open.add(call);
  }

  /** Stops sending requests, and waits for those in flight. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#open);
  }

  /** Compares the acknowledged writes with what the cluster contains now. */
  async verifyWrites(): Promise<LostAndDuplicateWrites> {
    const found = new Map<string, number>();
    const twice: string[] = [];
    for await (const { key, modRevision, version } of this.#db.scan({ prefix: this.#prefix })) {
      found.set(key, modRevision);
      if (version > 1) twice.push(key);
    }
    // Fail if the lease was lost: its keys were then deleted, and would wrongly count as lost writes.
    this.#lease.lost.throwIfAborted();
    const lost = [...this.#acknowledged].filter(([key, revision]) => found.get(key) !== revision);
    return { lost: lost.map(([key]) => key), twice };
  }

  /** Stops the probe and deletes its keys by revoking their lease. */
  async stopAndDeleteKeys(): Promise<void> {
    clearInterval(this.#timer);
    await this.#lease.end();
  }
}

async function timeCall(run: () => Promise<void>): Promise<ProbeCall> {
  const begunAt = performance.now();
  let failure: string | null = null;
  try {
    await run();
  } catch (error) {
    failure = QuorateError.is(error) ? error.code : 'INTERNAL';
  }
  return { begunAt, endedAt: performance.now(), failure };
}
