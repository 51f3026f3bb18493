/**
 * Clients that hold leases and check when they end, by the clock of this process:
 *
 *   grant ─► put two keys with it ─► renew, renew, … ─► stop renewing ─► both keys are deleted together
 *
 *   not before    the lease's TTL after the last successful renewal was sent
 *   not after     the TTL, one failover and a second after the last renewal was answered, plus the delay of
 *                 a grace period if the scenario allows one
 *
 * The puts are recorded, so that the checkers can derive from the log which keys must exist.
 */
import { QuorateError } from '../../../src/client/index.ts';
import type { PutOperation } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { Database } from '../../support/cluster.ts';
import type { RecordingClient } from './recording-client.ts';
import { E_MS } from './scenario.ts';
import type { ScenarioContext } from './scenario-context.ts';

export const FAILOVER_MS: number = 2 * E_MS;
/** Without a grace period, a lease expires at most one failover and one second late (LEASE-3). */
export const MAX_LATENESS_MS: number = FAILOVER_MS + 1_000;
const TTLS_MS = [300, 800, 1_500] as const;
const MAX_RENEWALS = 5;
const LOOK_EVERY_MS = 30;
const CALL_TIMEOUT_MS = 3_000;
/** A lease that still exists after this time is considered endless. */
const WAIT_TIMEOUT_MS = 20_000;

interface Held {
  readonly id: bigint;
  readonly ttlMs: number;
  readonly keys: readonly string[];
  livesUntilMs: number;
  /** The latest time at which its last renewal can have been committed. */
  renewedByMs: number;
}

export interface AuditOptions {
  readonly holders: number;
  /**
   * How much later than its TTL a lease may end, as a share of the TTL, in addition to `MAX_LATENESS_MS`.
   * @default 0
   */
  readonly lateShare?: number;
}

export class LeaseAudit {
  readonly #context: ScenarioContext;
  readonly #db: Database;
  readonly #lateShare: number;
  readonly #failoversMs: number[] = [];
  #holding: readonly Promise<void>[] = [];
  #open = true;
  #granted = 0;
  #clients = 0;
  #ends = 0;
  #latestMs = 0;

  private constructor(
    context: ScenarioContext,
    db: Database,
    { lateShare = 0 }: Pick<AuditOptions, 'lateShare'>,
  ) {
    this.#context = context;
    this.#db = db;
    this.#lateShare = lateShare;
  }

  /** Each holder uses one lease after the other until the audit ends. */
  static async begin(context: ScenarioContext, options: AuditOptions): Promise<LeaseAudit> {
    const db = await context.cluster.connect({ timeoutMs: CALL_TIMEOUT_MS });
    const audit = new LeaseAudit(context, db, options);
    audit.#holding = Array.from({ length: options.holders }, (_, place) => audit.#hold(place));
    return audit;
  }

  /** Call this when the current leader fails: leases may then end later. */
  failover(): void {
    this.#failoversMs.push(this.#context.now);
  }

  /**
   * Grants a lease, never renews it, and waits until it ends. Returns null if the lease could not be granted.
   */
  async one(ttlMs: number): Promise<null | 'ended'> {
    const client = this.#client();
    const held = await this.#take(client, ttlMs);
    await client.close();
    if (held === null) return null;
    await this.#watchEnd(held);
    return 'ended';
  }

  /** Waits until all holders have seen their last lease end, and records the measurements. */
  async end(minEnds: number, maxLatenessMs: number = MAX_LATENESS_MS): Promise<void> {
    this.#open = false;
    await Promise.all(this.#holding);
    this.#context.measure('leases that expired', this.#ends, { atLeast: minEnds });
    this.#context.measureMs('longest delay of an expiry', this.#latestMs, { atMost: maxLatenessMs });
  }

  async #hold(place: number): Promise<void> {
    const client = this.#client();
    let round = place;
    while (this.#open) {
      round += 1;
      const held = await this.#take(client, TTLS_MS[round % TTLS_MS.length] ?? 0);
      if (held === null) continue;
      let alive = true;
      for (let renewals = round % MAX_RENEWALS; renewals > 0 && alive && this.#open; renewals -= 1) {
        await this.#context.sleep(held.ttlMs / 3);
        alive = await this.#renew(held);
      }
      if (alive) await this.#watchEnd(held);
    }
    await client.close();
  }

  #client(): RecordingClient {
    this.#clients += 1;
    return this.#context.client({
      name: `holder-${this.#clients}`,
      timeoutMs: CALL_TIMEOUT_MS,
      sessions: true,
    });
  }

  async #take(client: RecordingClient, ttlMs: number): Promise<Held | null> {
    const name = `audit/lease/${(this.#granted += 1)}`;
    const keys = [`${name}/a`, `${name}/b`];
    const livesUntilMs = this.#context.now + ttlMs;
    const granted = await resultOrError(() => this.#db.leases.grant({ ttlMs }));
    if (granted instanceof QuorateError) return null;
    const { id } = granted;
    const held = { id, ttlMs, keys, livesUntilMs, renewedByMs: this.#context.now };
    for (const key of keys) {
      const response = await client.ask({ type: 'write', operation: putWith(id, key) });
      if (response.type !== 'writeResponse') return null;
      if (response.response.type === 'put') continue;
      this.#isGone(held, 'a put was rejected');
      return null;
    }
    return held;
  }

  /** Returns false if the lease no longer exists. */
  async #renew(held: Held): Promise<boolean> {
    const livesUntilMs = this.#context.now + held.ttlMs;
    const renewed = await resultOrError(() => this.#db.leases.renew(held.id));
    held.renewedByMs = this.#context.now;
    if (!(renewed instanceof QuorateError)) held.livesUntilMs = livesUntilMs;
    else if (renewed.code === 'LEASE_NOT_FOUND') this.#isGone(held, 'a renewal was rejected');
    // A leader that has received the renewal may still commit it.
    else held.renewedByMs += FAILOVER_MS;
    return !(renewed instanceof QuorateError && renewed.code === 'LEASE_NOT_FOUND');
  }

  async #watchEnd(held: Held): Promise<void> {
    const untilMs = this.#context.now + held.ttlMs + WAIT_TIMEOUT_MS;
    while (this.#context.now < untilMs) {
      const records = await resultOrError(() => this.#db.getMany(held.keys));
      if (!(records instanceof QuorateError)) {
        const there = records.filter((record) => record !== undefined).length;
        if (there === 0) return this.#ended(held);
        if (there < held.keys.length) {
          this.#context.addViolation(`${there} keys of lease ${held.id} were left`);
        }
      }
      await this.#context.sleep(LOOK_EVERY_MS);
    }
    this.#context.addViolation(`lease ${held.id} of ${held.ttlMs} ms did not expire`);
  }

  #ended(held: Held): void {
    this.#isGone(held, 'its keys were gone');
    this.#ends += 1;
    const nowMs = this.#context.now;
    const dueMs = held.renewedByMs + held.ttlMs * (1 + this.#lateShare);
    const failovers = this.#failoversMs.filter(
      (at) => at > held.renewedByMs - FAILOVER_MS && at < nowMs,
    ).length;
    // `MAX_LATENESS_MS` includes one failover. During each further one the lease cannot end either.
    const lateMs = nowMs - dueMs - Math.max(0, failovers - 1) * FAILOVER_MS;
    this.#latestMs = Math.max(this.#latestMs, lateMs);
  }

  #isGone({ id, ttlMs, livesUntilMs }: Held, how: string): void {
    const earlyMs = livesUntilMs - this.#context.now;
    if (earlyMs > 0) {
      this.#context.addViolation(`${how}: lease ${id} of ${ttlMs} ms expired ${Math.ceil(earlyMs)} ms early`);
    }
  }
}

export function putWith(lease: bigint, name: string): PutOperation {
  const key = new TextEncoder().encode(name);
  return { type: 'put', key, value: key, conditions: [], returnPrevious: false, lease };
}

async function resultOrError<Response>(call: () => Promise<Response>): Promise<Response | QuorateError> {
  try {
    return await call();
  } catch (error) {
    if (QuorateError.is(error)) return error;
    throw error;
  }
}
