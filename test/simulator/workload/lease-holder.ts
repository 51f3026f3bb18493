/**
 * A client that holds one lease after another and checks that no lease expires early. A lease must last for
 * its TTL from the moment when its last successful renewal was sent. The check uses the simulator's exact
 * time. At random, the client renews early or at the last moment, detaches keys, revokes the lease, or lets
 * the lease expire.
 *
 *   grant ─► put keys with the lease ─► renew, renew, … ─► stop ─► the keys are deleted together and not too early
 *
 * The client records its writes, so that the checkers know which keys must exist.
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import { writePayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { EngineDriver } from '../../../src/client/requests/driver.ts';
import type { Operation, TxnStep } from '../../../src/kv/contract/operation-and-query-types.ts';
import { isMetadata } from '../../../src/ops/queries.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { InvariantViolation } from '../invariants/model/invariant.ts';
import type { HistorySink } from './recording/call-recorder.ts';
import { CallRecorder } from './recording/call-recorder.ts';
import { ClientLoop } from './recording/client-loop.ts';
import {
  CALL_TIMEOUT_MS,
  ClientRuntime,
  grantedLeaseId,
  leaseGrantRequest,
} from './recording/client-runtime.ts';

const TTLS_MS = [150, 600, 2_000] as const;
const MAX_RENEWALS = 6;
const KEYS = ['a', 'b', 'c', 'd'] as const;
/**
 * Some renewals race with the lease's expiry: they are sent within this many milliseconds before or after it.
 */
const LAST_MOMENT_MS = 60;
/**
 * To detect early expiry, the client sometimes reads a lease's keys up to this many milliseconds before the
 * lease should expire.
 */
const CLOSE_MS = 8;

export interface LeaseHolderContext {
  readonly driver: EngineDriver;
  /** The longest pause between two reads that poll whether a lease's keys still exist. */
  readonly maxPollMs: number;
  /**
   * Returns the most that a leader's clock may have gained on the simulator's clock between `fromMs` and
   * `toMs`, in milliseconds. A clock gains by running fast or by jumping ahead.
   */
  aheadMs(this: void, fromMs: number, toMs: number): number;
}

/** A lease that this client holds. It must not expire before `renewedAt + ttlMs`. */
interface HeldLease {
  readonly id: bigint;
  readonly ttlMs: number;
  /** The keys that are attached to the lease. */
  keys: readonly Uint8Array[];
  /** When the grant or the last successful renewal was sent. */
  renewedAt: number;
}

interface LeaseHolderParts {
  readonly name: string;
  readonly world: LeaseHolderContext;
  readonly draws: RandomStream;
  readonly recording: HistorySink;
}

export class LeaseHolder {
  readonly #name: string;
  readonly #world: LeaseHolderContext;
  readonly #runtime: ClientRuntime;
  readonly #recorder: CallRecorder;
  readonly #draws: RandomStream;
  readonly #loop: ClientLoop;
  /**
   * A generation number that is part of this client's key names. When a write gets no response, it may still
   * take effect later, so the client increments this number and continues with fresh keys.
   */
  #generation = 0;
  #values = 0;

  constructor({ name, world, draws, recording }: LeaseHolderParts) {
    this.#name = name;
    this.#world = world;
    this.#runtime = new ClientRuntime(world.driver, recording.kernel);
    this.#recorder = new CallRecorder(`${name}l`, world.driver, recording);
    this.#draws = draws;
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

  async #run(): Promise<void> {
    while (this.#loop.shouldRun) {
      const held = await this.#grantLeaseAndPutKeys();
      if (held === null) await this.#runtime.pause(200);
      else await this.#holdUntilExpiry(held);
    }
  }

  async #grantLeaseAndPutKeys(): Promise<HeldLease | null> {
    const ttlMs = this.#draws.pick(TTLS_MS);
    const renewedAt = this.#runtime.now();
    const lease = grantedLeaseId(await this.#runtime.sendUnrecorded(leaseGrantRequest(ttlMs)));
    if (lease === null) return null;
    const keys = KEYS.slice(0, this.#draws.between(1, KEYS.length)).map((end) => this.#keyWithSuffix(end));
    const held = { id: lease, ttlMs, keys, renewedAt };
    const puts = keys.map((key) => this.#buildPut(key, lease));
    const txn = { type: 'txn', when: [], do: puts, otherwise: [] } as const;
    for (const write of this.#draws.chance(30) ? [txn] : puts) {
      if (!(await this.#writeLeasedKeys(held, write))) return null;
    }
    return held;
  }

  async #holdUntilExpiry(held: HeldLease): Promise<void> {
    for (let left = this.#draws.below(MAX_RENEWALS); left > 0 && this.#loop.shouldRun; left -= 1) {
      await this.#runtime.pause(
        this.#draws.chance(60) ? held.ttlMs / 3 : this.#generateDelayNearExpiry(held),
      );
      if (!(await this.#renew(held))) return;
    }
    if (this.#draws.chance(40) && !(await this.#overwriteLeasedKey(held))) return;
    if (this.#draws.chance(40) && !(await this.#detachOrDeleteKey(held))) return;
    if (this.#draws.chance(15) && !(await this.#revoke(held))) return;
    if (this.#draws.chance(50)) {
      await this.#runtime.pause(
        held.renewedAt + held.ttlMs - this.#runtime.now() - this.#draws.between(1, CLOSE_MS),
      );
    }
    while (this.#loop.shouldRun && (await this.#keysExist(held)) !== false) {
      await this.#runtime.pause(this.#draws.below(this.#world.maxPollMs));
    }
  }

  #generateDelayNearExpiry({ renewedAt, ttlMs }: HeldLease): number {
    return renewedAt + ttlMs - this.#runtime.now() + this.#draws.between(-LAST_MOMENT_MS, LAST_MOMENT_MS);
  }

  /**
   * Renews the lease. Returns false if the cluster reports that the lease no longer exists, and true in other
   * cases.
   */
  async #renew(held: HeldLease): Promise<boolean> {
    const sentAt = this.#runtime.now();
    const operation = encodeOperation({ type: 'leaseRenew', ids: [held.id] });
    const response = await this.#runtime.sendUnrecorded({ kind: 'repeat', operation });
    if (response?.type !== 'writeResponse' || response.response.type !== 'leaseRenew') return true;
    if (response.response.ttlsMs[0] === 0) {
      this.#checkNotExpiredEarly(held, 'a renewal was rejected');
      return false;
    }
    held.renewedAt = Math.max(held.renewedAt, sentAt);
    return true;
  }

  /**
   * Overwrites one of the lease's keys and keeps it attached. Returns false if the put failed or had no
   * response.
   */
  async #overwriteLeasedKey(held: HeldLease): Promise<boolean> {
    const key = this.#draws.pick(held.keys);
    return await this.#writeLeasedKeys(held, {
      ...this.#buildPut(key),
      conditions: [{ type: 'present' }],
      lease: 'keep',
    });
  }

  /**
   * Detaches one key from the lease, or deletes the key. Returns false if the write failed or had no
   * response.
   */
  async #detachOrDeleteKey(held: HeldLease): Promise<boolean> {
    const key = this.#draws.pick(held.keys);
    const target = { start: key, end: null };
    const remove = { type: 'delete', target, conditions: [], returnPrevious: false } as const;
    if (!(await this.#writeLeasedKeys(held, this.#draws.chance(70) ? this.#buildPut(key) : remove))) {
      return false;
    }
    held.keys = held.keys.filter((each) => each !== key);
    return true;
  }

  /**
   * Revokes the lease and reads its keys. Always returns false, because the client is finished with this
   * lease.
   */
  async #revoke({ id }: HeldLease): Promise<boolean> {
    const write = writePayload({ type: 'leaseRevoke', id });
    const response = await this.#runtime.sendUnrecorded(write);
    if (response?.type !== 'writeResponse') return false;
    // This read is recorded in the history, so the linearizability checkers verify that the keys were
    // deleted.
    await this.#readKeyLeases();
    return false;
  }

  /**
   * Returns whether the lease's keys exist; null if the read got no response. Throws if the keys were deleted
   * too early, or if only some of them were deleted.
   */
  async #keysExist(held: HeldLease): Promise<boolean | null> {
    const found = await this.#readKeyLeases();
    if (found === null) return null;
    const there = found.filter((lease) => lease === held.id).length;
    if (there === 0) this.#checkNotExpiredEarly(held, 'its keys are gone');
    if (there === 0 || there === held.keys.length) return there > 0;
    const detail = `${there} of ${held.keys.length} keys of lease ${held.id} still exist`;
    throw new InvariantViolation(
      // Guarantees: LEASE-1
      'all keys of a lease are deleted together',
      null,
      this.#runtime.now(),
      detail,
    );
  }

  /**
   * Reads this client's keys and returns the lease id of each key that exists; null if there was no response.
   */
  async #readKeyLeases(): Promise<readonly bigint[] | null> {
    const query = { type: 'get', keys: KEYS.map((end) => this.#keyWithSuffix(end)) } as const;
    const request = { type: 'read', query, level: 'linearizable', minRevision: 0 } as const;
    const response = await this.#recorder.send(request, CALL_TIMEOUT_MS);
    if (response?.type !== 'readResponse' || isMetadata(response.result) || response.result.type !== 'get') {
      return null;
    }
    return response.result.records.flatMap((record) => (record === null ? [] : [record.lease]));
  }

  #checkNotExpiredEarly({ id, renewedAt, ttlMs, keys }: HeldLease, how: string): void {
    const nowMs = this.#runtime.now();
    const earlyMs = renewedAt + ttlMs - nowMs - this.#world.aheadMs(renewedAt, nowMs);
    if (earlyMs <= 0 || keys.length === 0) return;
    const detail = `${how}: lease ${id} of ${ttlMs} ms ended ${earlyMs.toFixed(1)} ms early`;
    // Guarantees: SAFETY-7, LEASE-2, LEASE-6
    throw new InvariantViolation('a lease never expires early', null, nowMs, detail);
  }

  /**
   * Sends a write to the lease's keys. Returns false if the write got no response, or failed because the
   * lease has expired.
   */
  async #writeLeasedKeys(held: HeldLease, operation: Operation): Promise<boolean> {
    const response = await this.#recorder.send({ type: 'write', operation }, CALL_TIMEOUT_MS);
    if (response?.type !== 'writeResponse') {
      this.#generation += 1;
      return false;
    }
    if (response.response.type !== 'failure') return true;
    this.#checkNotExpiredEarly(held, `a ${operation.type} was rejected`);
    return false;
  }

  #keyWithSuffix(end: string): Uint8Array {
    return Buffer.from(`l/${this.#name}/${this.#generation}${end}`);
  }

  /** Returns a put of a new unique value. If `lease` is omitted, the put detaches the key from any lease. */
  #buildPut(key: Uint8Array, lease?: bigint): Extract<TxnStep, { type: 'put' }> {
    this.#values += 1;
    const value = Buffer.from(`${this.#name}.${this.#values}`);
    const put = { type: 'put', key, value, conditions: [], returnPrevious: false } as const;
    return lease === undefined ? put : { ...put, lease };
  }
}
