/**
 * A client that tries to write keys that a lock protects, without holding the lock. It sends single writes,
 * transactions and range deletes, each with no fencing token, a stale token or a token for another lock. The
 * cluster must reject them all. The client also turns lock protection on and off for a separate key prefix
 * and writes to that prefix; the linearizability checkers verify the results of those writes.
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import type { EngineDriver } from '../../../src/client/requests/driver.ts';
import type { Fence, Operation, WriteOperation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { waitQueuePrefix } from '../../../src/wire/keys/wait-queue-keys.ts';
import type { LockChecker } from '../invariants/service/locks.ts';
import type { HistorySink } from './recording/call-recorder.ts';
import { CallRecorder } from './recording/call-recorder.ts';
import { ClientLoop } from './recording/client-loop.ts';
import { CALL_TIMEOUT_MS, ClientRuntime } from './recording/client-runtime.ts';
import { bytes, getQuery, singleKey } from './requests/keys.ts';
import { COUNT_KEY, FENCED_RANGE, SUM_KEY, WAIT_QUEUE } from './requests/lock-keys.ts';

const MAX_IDLE_MS = 1_500;
/**
 * The key prefix of a second lock. No client ever acquires this lock, so no fencing token is valid for it.
 */
const OTHER_WAIT_QUEUE = waitQueuePrefix('lock', 'other');
const OWN_PREFIX = bytes('h/');
const OWN_KEY = bytes('h/a');
/**
 * Two nested key prefixes for which this client turns lock protection on and off. If both protect a key, the
 * lock of the longer prefix applies.
 */
const OWN_FENCES = [
  { prefix: OWN_PREFIX, waitQueue: OTHER_WAIT_QUEUE },
  { prefix: OWN_KEY, waitQueue: WAIT_QUEUE },
] as const;
const BEFORE_ALL_GUARDED = bytes('e');

interface UnfencedWriterParts {
  readonly name: string;
  readonly driver: EngineDriver;
  readonly checker: LockChecker;
  readonly draws: RandomStream;
  readonly recording: HistorySink;
}

export class UnfencedWriter {
  readonly #checker: LockChecker;
  readonly #runtime: ClientRuntime;
  readonly #recorder: CallRecorder;
  readonly #draws: RandomStream;
  readonly #loop: ClientLoop;

  constructor({ name, driver, checker, draws, recording }: UnfencedWriterParts) {
    this.#checker = checker;
    this.#runtime = new ClientRuntime(driver, recording.kernel);
    this.#recorder = new CallRecorder(`${name}t`, driver, recording);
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
    while (this.#loop.shouldRun) {
      await this.#runtime.pause(this.#draws.below(MAX_IDLE_MS));
      if (!this.#loop.shouldRun) return;
      if (this.#draws.chance(30)) await this.#write(this.#generateOwnPrefixOperation());
      else if (this.#checker.known.isFenced) await this.#tryUnfencedWrite();
    }
  }

  async #tryUnfencedWrite(): Promise<void> {
    const { known } = this.#checker;
    const write = this.#generateProtectedWrite(this.#generateInvalidFence(known.token));
    const operation = this.#draws.chance(40) ? this.#wrapInTxn(write) : write;
    const what = operation === write ? `a ${write.type}` : `a ${write.type} in a transaction`;
    if (await this.#write(operation)) this.#checker.onUnfencedWrite(what, known);
  }

  /** Returns whether the write was applied. */
  async #write(operation: Operation): Promise<boolean> {
    const response = await this.#recorder.send({ type: 'write', operation }, CALL_TIMEOUT_MS);
    return response?.type === 'writeResponse' && response.response.type !== 'failure';
  }

  /**
   * Draws an invalid fencing token for a write: one older than `newest`, one for another lock, or none at
   * all.
   */
  #generateInvalidFence(newest: number): { readonly fence?: Fence } {
    const kind = this.#draws.below(3);
    if (kind === 0 && newest > 1) return { fence: { waitQueue: WAIT_QUEUE, token: newest - 1 } };
    return kind === 1 ? { fence: { waitQueue: OTHER_WAIT_QUEUE, token: Math.max(1, newest) } } : {};
  }

  #generateProtectedWrite(fence: { readonly fence?: Fence }): WriteOperation {
    const plain = { conditions: [], returnPrevious: false, ...fence } as const;
    switch (this.#draws.below(5)) {
      case 0:
        return { type: 'put', key: COUNT_KEY, value: bytes('0'), ...plain };
      case 1:
        return { type: 'increment', key: SUM_KEY, by: 1n, ...fence };
      case 2:
        return { type: 'delete', target: singleKey('g/count'), ...plain };
      case 3:
        return { type: 'delete', target: FENCED_RANGE, ...plain };
      default:
        return { type: 'delete', target: { start: BEFORE_ALL_GUARDED, end: OWN_PREFIX }, ...plain };
    }
  }

  /**
   * Wraps the write in a transaction, which is sometimes nested, to test that fencing also applies in
   * transactions.
   */
  #wrapInTxn(write: WriteOperation): Operation {
    const inner = { type: 'txn', when: [], do: [write], otherwise: [] } as const;
    const step = this.#draws.chance(50) ? write : inner;
    return { type: 'txn', when: [], do: [getQuery('g/count'), step], otherwise: [] };
  }

  #generateOwnPrefixOperation(): Operation {
    const kind = this.#draws.below(4);
    const fence = this.#draws.pick(OWN_FENCES);
    if (kind === 0) return { type: 'fenceSet', ...fence };
    if (kind === 1) return { type: 'fenceRemove', prefix: fence.prefix };
    return { type: 'increment', key: OWN_KEY, by: 1n };
  }
}
