/**
 * A client that holds one lease after another and checks that no lease expires early. A lease must last for its TTL
 * from the moment when its last successful renewal was sent. The check uses the simulator's exact time. At random, the
 * client renews early or at the last moment, detaches keys, revokes the lease, or lets the lease expire.
 *
 *   grant ─► put keys with the lease ─► renew, renew, … ─► stop ─► the keys are deleted together and not too early
 *
 * The client records its writes, so that the checkers know which keys must exist.
 */
import type { Driver } from '../../client/requests/driver.ts';
import type { Operation, TxnStep } from '../../kv/contract/operation.ts';
import { isQueryResult } from '../../kv/contract/query-kinds.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import { LawBroken } from '../laws/model/law.ts';
import type { RandomStream } from '../kernel/random.ts';
import { CALL_MS, leaseGrant, leaseOf, Program } from './recording/program.ts';
import { RecordedCaller } from './recording/recorded-caller.ts';
import type { Recording } from './recording/recorded-caller.ts';
import { ClientLoop } from './recording/client-loop.ts';

const TTLS_MS = [150, 600, 2_000] as const;
const RENEWALS_MAX = 6;
const KEYS = ['a', 'b', 'c', 'd'] as const;
/** Some renewals race with the lease's expiry: they are sent within this many milliseconds before or after it. */
const LAST_MOMENT_MS = 60;
/**
 * To detect early expiry, the client sometimes reads a lease's keys up to this many milliseconds before the lease
 * should expire.
 */
const CLOSE_MS = 8;

export interface HolderWorld {
  readonly driver: Driver;
  /** The longest pause between two reads that poll whether a lease's keys still exist. */
  readonly lookMsMax: number;
  /**
   * Returns the most that a leader's clock may have gained on the simulator's clock between `fromMs` and `toMs`, in
   * milliseconds. A clock gains by running fast or by jumping ahead.
   */
  aheadMs(this: void, fromMs: number, toMs: number): number;
}

/** A lease that this client holds. It must not expire before `renewedAt + ttlMs`. */
interface Held {
  readonly id: bigint;
  readonly ttlMs: number;
  /** The keys that are attached to the lease. */
  keys: readonly Uint8Array[];
  /** When the grant or the last successful renewal was sent. */
  renewedAt: number;
}

interface LeaseHolderParts {
  readonly name: string;
  readonly world: HolderWorld;
  readonly draws: RandomStream;
  readonly recording: Recording;
}

export class LeaseHolder {
  readonly #name: string;
  readonly #world: HolderWorld;
  readonly #program: Program;
  readonly #caller: RecordedCaller;
  readonly #draws: RandomStream;
  readonly #shift: ClientLoop;
  /**
   * A generation number that is part of this client's key names. When a write gets no response, it may still take
   * effect later, so the client increments this number and continues with fresh keys.
   */
  #lives = 0;
  #values = 0;

  constructor({ name, world, draws, recording }: LeaseHolderParts) {
    this.#name = name;
    this.#world = world;
    this.#program = new Program(world.driver, recording.kernel);
    this.#caller = new RecordedCaller(`${name}l`, world.driver, recording);
    this.#draws = draws;
    this.#shift = new ClientLoop(recording, () => this.#holdOneAfterTheOther());
  }

  work(): void {
    this.#shift.begin();
  }

  rest(): void {
    this.#shift.end();
  }

  get open(): number {
    return this.#caller.open;
  }

  async #holdOneAfterTheOther(): Promise<void> {
    while (this.#shift.isOn) {
      const held = await this.#take();
      if (held === null) await this.#program.pause(200);
      else await this.#live(held);
    }
  }

  async #take(): Promise<Held | null> {
    const ttlMs = this.#draws.pick(TTLS_MS);
    const renewedAt = this.#program.now();
    const lease = leaseOf(await this.#program.unrecorded(leaseGrant(ttlMs)));
    if (lease === null) return null;
    const keys = KEYS.slice(0, this.#draws.between(1, KEYS.length)).map((end) => this.#key(end));
    const held = { id: lease, ttlMs, keys, renewedAt };
    const puts = keys.map((key) => this.#put(key, lease));
    const txn = { type: 'txn', when: [], do: puts, otherwise: [] } as const;
    for (const write of this.#draws.chance(30) ? [txn] : puts) {
      if (!(await this.#writeTo(held, write))) return null;
    }
    return held;
  }

  async #live(held: Held): Promise<void> {
    for (let left = this.#draws.below(RENEWALS_MAX); left > 0 && this.#shift.isOn; left -= 1) {
      await this.#program.pause(this.#draws.chance(60) ? held.ttlMs / 3 : this.#untilLastMoment(held));
      if (!(await this.#renew(held))) return;
    }
    if (this.#draws.chance(40) && !(await this.#putAgain(held))) return;
    if (this.#draws.chance(40) && !(await this.#takeBack(held))) return;
    if (this.#draws.chance(15) && !(await this.#revoke(held))) return;
    if (this.#draws.chance(50)) {
      await this.#program.pause(
        held.renewedAt + held.ttlMs - this.#program.now() - this.#draws.between(1, CLOSE_MS),
      );
    }
    while (this.#shift.isOn && (await this.#isThere(held)) !== false) {
      await this.#program.pause(this.#draws.below(this.#world.lookMsMax));
    }
  }

  #untilLastMoment({ renewedAt, ttlMs }: Held): number {
    return renewedAt + ttlMs - this.#program.now() + this.#draws.between(-LAST_MOMENT_MS, LAST_MOMENT_MS);
  }

  /**
   * Renews the lease. Returns false if the cluster reports that the lease no longer exists, and true in other cases.
   */
  async #renew(held: Held): Promise<boolean> {
    const sentAt = this.#program.now();
    const operation = encodeOperation({ type: 'leaseRenew', ids: [held.id] });
    const answer = await this.#program.unrecorded({ kind: 'repeat', operation });
    if (answer?.type !== 'written' || answer.reply.type !== 'leaseRenew') return true;
    if (answer.reply.ttlsMs[0] === 0) {
      this.#mayBeGone(held, 'a renewal was refused');
      return false;
    }
    held.renewedAt = Math.max(held.renewedAt, sentAt);
    return true;
  }

  /** Overwrites one of the lease's keys and keeps it attached. Returns false if the put failed or had no answer. */
  async #putAgain(held: Held): Promise<boolean> {
    const key = this.#draws.pick(held.keys);
    return await this.#writeTo(held, { ...this.#put(key), conditions: [{ type: 'present' }], lease: 'keep' });
  }

  /** Detaches one key from the lease, or deletes the key. Returns false if the write failed or had no answer. */
  async #takeBack(held: Held): Promise<boolean> {
    const key = this.#draws.pick(held.keys);
    const target = { start: key, end: null };
    const remove = { type: 'delete', target, conditions: [], returnPrevious: false } as const;
    if (!(await this.#writeTo(held, this.#draws.chance(70) ? this.#put(key) : remove))) return false;
    held.keys = held.keys.filter((each) => each !== key);
    return true;
  }

  /** Revokes the lease and reads its keys. Always returns false, because the client is finished with this lease. */
  async #revoke({ id }: Held): Promise<boolean> {
    const operation = encodeOperation({ type: 'leaseRevoke', id });
    const answer = await this.#program.unrecorded({ kind: 'write', operation });
    if (answer?.type !== 'written') return false;
    // This read is recorded in the history, so the linearizability checkers verify that the keys were deleted.
    await this.#look();
    return false;
  }

  /**
   * Returns whether the lease's keys exist; null if the read got no response. Throws if the keys were deleted too
   * early, or if only some of them were deleted.
   */
  async #isThere(held: Held): Promise<boolean | null> {
    const found = await this.#look();
    if (found === null) return null;
    const there = found.filter((lease) => lease === held.id).length;
    if (there === 0) this.#mayBeGone(held, 'its keys are gone');
    if (there === 0 || there === held.keys.length) return there > 0;
    const sentence = `${there} of ${held.keys.length} keys of lease ${held.id} are there`;
    throw new LawBroken('all keys of a lease are deleted together', null, this.#program.now(), sentence);
  }

  /** Reads this client's keys and returns the lease id of each key that exists; null if there was no answer. */
  async #look(): Promise<readonly bigint[] | null> {
    const query = { type: 'get', keys: KEYS.map((end) => this.#key(end)) } as const;
    const asked = { type: 'read', query, level: 'linearizable', minRevision: 0 } as const;
    const answer = await this.#caller.ask(asked, CALL_MS);
    if (answer?.type !== 'answer' || !isQueryResult(answer.result) || answer.result.type !== 'get')
      return null;
    return answer.result.records.flatMap((record) => (record === null ? [] : [record.lease]));
  }

  #mayBeGone({ id, renewedAt, ttlMs, keys }: Held, how: string): void {
    const nowMs = this.#program.now();
    const earlyMs = renewedAt + ttlMs - nowMs - this.#world.aheadMs(renewedAt, nowMs);
    if (earlyMs <= 0 || keys.length === 0) return;
    const sentence = `${how}: lease ${id} of ${ttlMs} ms ended ${earlyMs.toFixed(1)} ms early`;
    throw new LawBroken('a lease never expires early', null, nowMs, sentence);
  }

  /**
   * Sends a write to the lease's keys. Returns false if the write got no response, or failed because the lease has
   * expired.
   */
  async #writeTo(held: Held, operation: Operation): Promise<boolean> {
    const answer = await this.#caller.ask({ type: 'write', operation }, CALL_MS);
    if (answer?.type !== 'written') {
      this.#lives += 1;
      return false;
    }
    if (answer.reply.type !== 'failure') return true;
    this.#mayBeGone(held, `a ${operation.type} was refused`);
    return false;
  }

  #key(end: string): Uint8Array {
    return Buffer.from(`l/${this.#name}/${this.#lives}${end}`);
  }

  /** Returns a put of a new unique value. If `lease` is omitted, the put detaches the key from any lease. */
  #put(key: Uint8Array, lease?: bigint): Extract<TxnStep, { type: 'put' }> {
    this.#values += 1;
    const value = Buffer.from(`${this.#name}.${this.#values}`);
    const put = { type: 'put', key, value, conditions: [], returnPrevious: false } as const;
    return lease === undefined ? put : { ...put, lease };
  }
}
