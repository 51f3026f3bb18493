/**
 * A client that increments a counter under a lock, with a read followed by a put. Sometimes it pauses between
 * the two until its lease has expired, and then writes with its stale fencing token. To wait for the lock,
 * the client creates a sequential key: a key in the lock's wait queue, attached to the client's lease. The
 * oldest sequential key holds the lock.
 *
 *   lease ─► key ─► oldest key? ─► read ─► (pause) ─► write with the token ─► … ─► release, or stop renewing
 *                            ▲  no │                          └─► FENCED: start again with a new lease
 *                            └─────┘
 *
 * The client implements the lock protocol itself instead of using the SDK's lock, so that it can check every
 * response.
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import { writePayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { EngineDriver } from '../../../src/client/requests/driver.ts';
import type {
  Fence,
  GetQuery,
  KvRecord,
  Operation,
  OperationResponse,
  PutOperation,
  Revision,
  ScanQuery,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import { isMetadata } from '../../../src/ops/queries.ts';
import { toSequentialKey } from '../../../src/wire/keys/wait-queue-keys.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import type { LockChecker } from '../invariants/service/locks.ts';
import type { HistorySink } from './recording/call-recorder.ts';
import { CallRecorder } from './recording/call-recorder.ts';
import { ClientLoop } from './recording/client-loop.ts';
import {
  CALL_TIMEOUT_MS,
  ClientRuntime,
  grantedLeaseId,
  leaseGrantRequest,
} from './recording/client-runtime.ts';
import { bytes, getQuery } from './requests/keys.ts';
import {
  COUNT_KEY,
  LAST_KEY,
  SET_FENCE,
  SUM_KEY,
  WAIT_QUEUE,
  WAIT_QUEUE_RANGE,
} from './requests/lock-keys.ts';

const TTLS_MS = [600, 1_500, 3_000] as const;
const MAX_UPDATES = 6;
const ASLEEP_PERCENT = 20;
const MAX_THINK_MS = 60;
const MAX_IDLE_MS = 500;

const SCAN_WAIT_QUEUE: ScanQuery = {
  type: 'scan',
  range: WAIT_QUEUE_RANGE,
  limit: 0,
  reverse: false,
  keysOnly: false,
  countOnly: false,
};

export interface LockHolderContext {
  readonly driver: EngineDriver;
  readonly checker: LockChecker;
}

/**
 * The sequential key that represents a client in the lock's wait queue. It is deleted when its lease expires.
 */
interface WaitQueueEntry {
  readonly lease: bigint;
  readonly ttlMs: number;
  readonly token: Revision;
}

interface LockHolderParts {
  readonly name: string;
  readonly world: LockHolderContext;
  readonly draws: RandomStream;
  readonly recording: HistorySink;
}

export class LockHolder {
  readonly #name: string;
  readonly #world: LockHolderContext;
  readonly #runtime: ClientRuntime;
  readonly #recorder: CallRecorder;
  readonly #draws: RandomStream;
  readonly #loop: ClientLoop;
  #updates = 0;

  constructor({ name, world, draws, recording }: LockHolderParts) {
    this.#name = name;
    this.#world = world;
    this.#runtime = new ClientRuntime(world.driver, recording.kernel);
    this.#recorder = new CallRecorder(`${name}k`, world.driver, recording);
    this.#draws = draws;
    this.#loop = new ClientLoop(recording, () => this.#run());
  }

  get open(): number {
    return this.#recorder.open;
  }

  start(): void {
    this.#loop.begin();
  }

  stop(): void {
    this.#loop.end();
  }

  async #run(): Promise<void> {
    while (this.#loop.shouldRun && !(await this.#enablePrefixFencing())) await this.#sleepRandomly();
    while (this.#loop.shouldRun) {
      const entry = await this.#joinWaitQueue();
      if (entry !== null && (await this.#waitForLock(entry))) await this.#useAndReleaseLock(entry);
      await this.#sleepRandomly();
    }
  }

  async #enablePrefixFencing(): Promise<boolean> {
    const response = await this.#write(SET_FENCE);
    if (response?.type !== 'fenceSet') return false;
    this.#world.checker.onFencingEnabled();
    return true;
  }

  async #joinWaitQueue(): Promise<WaitQueueEntry | null> {
    const ttlMs = this.#draws.pick(TTLS_MS);
    const lease = grantedLeaseId(await this.#runtime.sendUnrecorded(leaseGrantRequest(ttlMs)));
    if (lease === null) return null;
    const enqueue = { ...put(WAIT_QUEUE, this.#name), sequential: true, lease } as const;
    const txn = { type: 'txn', when: [], do: [enqueue, SCAN_WAIT_QUEUE], otherwise: [] } as const;
    const response = await this.#write(this.#draws.chance(50) ? enqueue : txn);
    if (response === null || response.type === 'failure') return null;
    return { lease, ttlMs, token: response.revision };
  }

  /**
   * Polls until the client's sequential key (its key in the lock's wait queue) is the oldest, and so holds
   * the lock. Returns false if the sequential key was deleted or the client is stopped.
   */
  async #waitForLock(entry: WaitQueueEntry): Promise<boolean> {
    const own = Buffer.from(toSequentialKey(WAIT_QUEUE, entry.token));
    while (this.#loop.shouldRun) {
      const { known } = this.#world.checker;
      const waitQueue = await this.#read(SCAN_WAIT_QUEUE);
      const position = waitQueue?.findIndex((record) => record !== null && own.equals(record.key));
      if (position === 0) {
        this.#world.checker.onGranted(entry.token, known);
        return true;
      }
      if (position === -1) return false;
      await this.#runtime.pause(this.#draws.between(entry.ttlMs / 6, entry.ttlMs / 3));
      await this.#renew(entry);
    }
    return false;
  }

  async #useAndReleaseLock(entry: WaitQueueEntry): Promise<void> {
    if (this.#draws.chance(20)) await this.#rewriteWaitQueueKey(entry);
    for (let left = this.#draws.between(1, MAX_UPDATES); left > 0 && this.#loop.shouldRun; left -= 1) {
      if (!(await this.#incrementUnderLock(entry))) return;
      await this.#renew(entry);
    }
    const done = this.#draws.below(3);
    if (done === 0) {
      const target = { start: toSequentialKey(WAIT_QUEUE, entry.token), end: null };
      await this.#write({ type: 'delete', target, conditions: [], returnPrevious: false });
    }
    if (done === 1) {
      const write = writePayload({ type: 'leaseRevoke', id: entry.lease });
      await this.#runtime.sendUnrecorded(write);
    }
  }

  /**
   * Overwrites the value of the client's key in the wait queue, to test that the fencing token stays the
   * same.
   */
  async #rewriteWaitQueueKey({ token }: WaitQueueEntry): Promise<void> {
    const key = toSequentialKey(WAIT_QUEUE, token);
    await this.#write({
      ...put(key, `${this.#name} at work`),
      conditions: [{ type: 'present' }],
      lease: 'keep',
    });
  }

  /**
   * Reads the counter, and writes the incremented value with the fencing token. Returns false if the client
   * must stop using the lock: the lock was lost, or the write got no response and may still take effect
   * later.
   */
  async #incrementUnderLock({ token, ttlMs }: WaitQueueEntry): Promise<boolean> {
    const { checker } = this.#world;
    const before = checker.known;
    const records = await this.#read(getQuery('g/count'));
    if (records === null) return true;
    const count = parseCount(records);
    checker.checkCounter(count, before);
    const isAsleep = this.#draws.chance(ASLEEP_PERCENT);
    await this.#runtime.pause(
      isAsleep ? ttlMs + this.#draws.below(2 * ttlMs) : this.#draws.below(MAX_THINK_MS),
    );
    if (!this.#loop.shouldRun) return false;
    const { known } = checker;
    checker.onUpdateSent();
    const response = await this.#write(this.#buildUpdate(count, token));
    if (response === null) return false;
    if (response.type === 'failure') {
      checker.onRejected();
      await this.#verifyToken(token);
      return false;
    }
    checker.onTokenAccepted(token, known);
    checker.onUpdateAcknowledged();
    return true;
  }

  #buildUpdate(count: number, token: Revision): Operation {
    this.#updates += 1;
    const fence: Fence = { waitQueue: WAIT_QUEUE, token };
    const counted = { ...put(COUNT_KEY, `${count + 1}`), fence };
    if (this.#draws.chance(50)) return counted;
    const last = { ...put(LAST_KEY, `${this.#name}.${this.#updates}`), fence };
    const sum = { type: 'increment', key: SUM_KEY, by: 1n, fence } as const;
    const inner = { type: 'txn', when: [], do: [last, sum], otherwise: [] } as const;
    return { type: 'txn', when: [], do: [counted, inner], otherwise: [] };
  }

  /**
   * Asks the cluster whether the fencing token is current, as an external resource would, and checks the
   * response.
   */
  async #verifyToken(token: Revision): Promise<void> {
    const { known } = this.#world.checker;
    const query = { type: 'fenceVerify', waitQueue: WAIT_QUEUE, token } as const;
    const response = await this.#runtime.sendUnrecorded({
      kind: 'read',
      level: 'linearizable',
      minRevision: 0,
      query,
    });
    if (response?.type !== 'readResponse' || response.result.type !== 'fenceVerify') return;
    if (response.result.holds) this.#world.checker.onTokenAccepted(token, known);
    if (response.result.current !== null) this.#world.checker.onGranted(response.result.current, known);
  }

  async #renew({ lease }: WaitQueueEntry): Promise<void> {
    const operation = encodeOperation({ type: 'leaseRenew', ids: [lease] });
    await this.#runtime.sendUnrecorded({ kind: 'repeat', operation });
  }

  async #read(query: GetQuery | ScanQuery): Promise<readonly (KvRecord | null)[] | null> {
    const request = { type: 'read', query, level: 'linearizable', minRevision: 0 } as const;
    const response = await this.#recorder.send(request, CALL_TIMEOUT_MS);
    if (response?.type !== 'readResponse' || isMetadata(response.result)) return null;
    const { result } = response;
    return result.type === 'get' || result.type === 'scan' ? result.records : null;
  }

  /**
   * Sends a recorded write and returns its response; null if the write was not applied or its outcome is
   * unknown.
   */
  async #write(operation: Operation): Promise<OperationResponse | null> {
    const response = await this.#recorder.send({ type: 'write', operation }, CALL_TIMEOUT_MS);
    return response?.type === 'writeResponse' ? response.response : null;
  }

  #sleepRandomly(): Promise<void> {
    return this.#runtime.pause(this.#draws.below(MAX_IDLE_MS));
  }
}

function put(key: Uint8Array, value: string): PutOperation {
  return { type: 'put', key, value: bytes(value), conditions: [], returnPrevious: false };
}

/** Returns the value of the protected counter from the result of a get; 0 if its key does not exist yet. */
export function parseCount(records: readonly (KvRecord | null)[]): number {
  const [record = null] = records;
  return record === null ? 0 : Number(Buffer.from(record.value).toString());
}
