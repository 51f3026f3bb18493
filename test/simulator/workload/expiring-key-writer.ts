/**
 * A client that writes keys with a time to live, and checks that none expires early. A key must last for its
 * time from the moment when the write that set it was sent. The check uses the simulator's exact time.
 *
 *   put or increment with ttlMs ─► change the key, often at the last moment ─► read it until it is gone
 *
 * The client records its requests, so the replay checker also compares every deadline and every deletion with
 * the model.
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import type {
  Bytes,
  KvRecord,
  Operation,
  PutOperation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import { isMetadata } from '../../../src/ops/queries.ts';
import { InvariantViolation } from '../invariants/model/invariant.ts';
import { maxSkewGainMs } from '../model/time-of-day.ts';
import type { LeaseHolderContext } from './lease-holder.ts';
import { CallRecorder, type HistorySink } from './recording/call-recorder.ts';
import { ClientLoop } from './recording/client-loop.ts';
import { CALL_TIMEOUT_MS, ClientRuntime } from './recording/client-runtime.ts';
import { bytes } from './requests/keys.ts';

/** All keys of these clients begin with `e/`. No other client writes or scans them. */
export const EXPIRING_KEYS = { start: bytes('e/'), end: bytes('e0') };

const TTLS_MS = [1, 40, 300, 1_000, 3_000] as const;
const MAX_CHANGES = 3;
/**
 * Some changes race with the expiry: they are sent within this many milliseconds before or after the
 * deadline.
 */
const LAST_MOMENT_MS = 60;
/** To detect an early expiry, the client reads a key up to this many milliseconds before its deadline. */
const CLOSE_MS = 8;
const CHANGES = ['put again', 'touch', 'keep the time', 'increment', 'roll back', 'remove the time'] as const;

interface ExpiringKeyWriterParts {
  readonly name: string;
  readonly world: LeaseHolderContext;
  readonly draws: RandomStream;
  readonly recording: HistorySink;
}

/** The key must not expire before `sentAt + ttlMs`. */
interface Promised {
  readonly sentAt: number;
  readonly ttlMs: number;
}

export class ExpiringKeyWriter {
  readonly #parts: ExpiringKeyWriterParts;
  readonly #runtime: ClientRuntime;
  readonly #recorder: CallRecorder;
  readonly #loop: ClientLoop;
  /**
   * A write without a response may still take effect later, so the client then continues with another key.
   */
  #generation = 0;
  #values = 0;

  constructor(parts: ExpiringKeyWriterParts) {
    const { name, world, recording } = parts;
    this.#parts = parts;
    this.#runtime = new ClientRuntime(world.driver, recording.kernel);
    this.#recorder = new CallRecorder(`${name}e`, world.driver, recording);
    this.#loop = new ClientLoop(recording, () => this.#run());
  }

  start(): void {
    this.#loop.begin();
  }

  stop(): void {
    this.#loop.end();
  }

  get open(): number {
    return this.#recorder.open;
  }

  get #key(): Bytes {
    return bytes(`e/${this.#parts.name}/${this.#generation}`);
  }

  async #run(): Promise<void> {
    while (this.#loop.shouldRun) {
      if (await this.#followOneKey()) continue;
      this.#generation += 1;
      await this.#runtime.pause(200);
    }
  }

  /** Creates the key, changes it, and waits until it is gone. Returns false if the key may still exist. */
  async #followOneKey(): Promise<boolean> {
    const { draws, world } = this.#parts;
    const ttlMs = draws.pick(TTLS_MS);
    let promised: Promised = { sentAt: this.#runtime.now(), ttlMs };
    const write = draws.chance(40)
      ? ({ type: 'increment', key: this.#key, by: 1n, ttlMs } as const)
      : this.#put(ttlMs);
    if ((await this.#write(draws.chance(30) ? inTxn(write) : write)) !== 'applied') return false;
    for (let left = draws.below(MAX_CHANGES + 1); left > 0; left -= 1) {
      const aroundMs = draws.chance(50)
        ? draws.between(-LAST_MOMENT_MS, LAST_MOMENT_MS)
        : -promised.ttlMs / 2;
      await this.#pauseUntil(promised, aroundMs);
      if (!this.#loop.shouldRun) return false;
      const changed = await this.#change(promised);
      if (typeof changed === 'boolean') return changed;
      promised = changed;
    }
    await this.#pauseUntil(promised, -draws.between(1, CLOSE_MS));
    while (this.#loop.shouldRun) {
      const record = await this.#read();
      if (record === null) return this.#checkNotEarly(promised);
      if (record !== undefined) this.#checkRemainingTime(record, promised);
      await this.#runtime.pause(draws.below(world.maxPollMs));
    }
    return false;
  }

  /**
   * Changes the key, and returns what is promised from then on. If the client is done with the key, returns
   * whether it is gone.
   */
  async #change(promised: Promised): Promise<Promised | boolean> {
    const { draws } = this.#parts;
    const renewed = { sentAt: this.#runtime.now(), ttlMs: draws.pick(TTLS_MS) };
    const change = draws.pick(CHANGES);
    const outcome = await this.#write(this.#operationOf(change, renewed.ttlMs));
    if (outcome === 'unknown') return false;
    if (change === 'roll back') return promised;
    if (outcome === 'rejected') return this.#checkNotEarly(promised);
    if (change === 'remove the time') return await this.#checkStaysAndDelete(promised);
    return change === 'put again' || change === 'touch' ? renewed : promised;
  }

  /** Returns a write that is rejected if the key is gone, or that sets a new time in any case. */
  #operationOf(change: (typeof CHANGES)[number], ttlMs: number): Operation {
    const ifPresent = { ...this.#put(), conditions: [{ type: 'present' }] } as const;
    switch (change) {
      case 'put again':
        return this.#put(ttlMs);
      case 'touch':
        return { ...this.#put(ttlMs), value: 'keep' };
      case 'keep the time':
        return { ...ifPresent, ttlMs: 'keep' };
      case 'remove the time':
        return ifPresent;
      case 'increment': {
        const operand = { type: 'version', number: 0 } as const;
        const when = [{ target: { start: this.#key, end: null }, operator: '>', operand }] as const;
        return {
          type: 'txn',
          when,
          do: [{ type: 'increment', key: this.#key, by: 1n, ttlMs }],
          otherwise: [],
        };
      }
      case 'roll back':
        return inTxn(this.#put(ttlMs), { ...ifPresent, key: bytes('e/never written') });
    }
  }

  /** Checks that the key outlives the deadline that a put has removed. */
  async #checkStaysAndDelete(removed: Promised): Promise<boolean> {
    await this.#pauseUntil(removed, 2 * LAST_MOMENT_MS);
    if (!this.#loop.shouldRun) return false;
    if ((await this.#read()) === null) {
      // Guarantees: TTL-1, TTL-2
      this.#fail('a key never expires early', 'is gone, although a put removed its time');
    }
    const target = { start: this.#key, end: null };
    return (
      (await this.#write({ type: 'delete', target, conditions: [], returnPrevious: true })) === 'applied'
    );
  }

  #checkNotEarly({ sentAt, ttlMs }: Promised): true {
    const nowMs = this.#runtime.now();
    const earlyMs = sentAt + ttlMs - nowMs - this.#maxGainMs(sentAt);
    if (earlyMs > 0) {
      this.#fail('a key never expires early', `of ${ttlMs} ms ended ${earlyMs.toFixed(1)} ms early`);
    }
    return true;
  }

  /**
   * The remaining time is at most the whole time, and at least what is left of it by the simulator's clock.
   */
  #checkRemainingTime({ remainingMs = -1 }: KvRecord, { sentAt, ttlMs }: Promised): void {
    const nowMs = this.#runtime.now();
    const leastMs = Math.max(0, sentAt + ttlMs - nowMs - this.#maxGainMs(sentAt) - 1);
    if (remainingMs < leastMs || remainingMs > ttlMs) {
      this.#fail('a key says how long it has left', `says ${remainingMs} ms, not ${leastMs} to ${ttlMs} ms`);
    }
  }

  /** Returns how much faulty clocks, and the skew between correct ones, can have shortened a TTL since `sentAt`. */
  #maxGainMs(sentAt: number): number {
    const nowMs = this.#runtime.now();
    return this.#parts.world.aheadMs(sentAt, nowMs) + maxSkewGainMs(nowMs - sentAt);
  }

  #fail(invariant: string, detail: string): never {
    throw new InvariantViolation(invariant, null, this.#runtime.now(), `${String(this.#key)} ${detail}`);
  }

  async #pauseUntil({ sentAt, ttlMs }: Promised, afterDeadlineMs: number): Promise<void> {
    await this.#runtime.pause(sentAt + ttlMs + afterDeadlineMs - this.#runtime.now());
  }

  async #write(operation: Operation): Promise<'applied' | 'rejected' | 'unknown'> {
    const message = await this.#recorder.send({ type: 'write', operation }, CALL_TIMEOUT_MS);
    if (message?.type !== 'writeResponse') return 'unknown';
    const { response } = message;
    return response.type === 'failure' || (response.type === 'txn' && !response.succeeded)
      ? 'rejected'
      : 'applied';
  }

  /** Returns the key's record; null if it does not exist, and undefined if the read got no response. */
  async #read(): Promise<KvRecord | null | undefined> {
    const query = { type: 'get', keys: [this.#key] } as const;
    const message = await this.#recorder.send(
      { type: 'read', query, level: 'linearizable', minRevision: 0 },
      CALL_TIMEOUT_MS,
    );
    if (message?.type !== 'readResponse' || isMetadata(message.result)) return undefined;
    return message.result.type === 'get' ? message.result.records[0] : undefined;
  }

  /** Returns a put of a new number, so that the key can also be incremented. */
  #put(ttlMs?: number): PutOperation {
    this.#values += 1;
    const value = bytes(String(1_000 * this.#values));
    const put = {
      type: 'put',
      key: this.#key,
      value,
      conditions: [],
      returnPrevious: this.#values % 2 === 0,
    } as const;
    return ttlMs === undefined ? put : { ...put, ttlMs };
  }
}

function inTxn(...steps: readonly Extract<Operation, { type: 'put' | 'increment' }>[]): Operation {
  return { type: 'txn', when: [], do: steps, otherwise: [] };
}
