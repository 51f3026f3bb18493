/**
 * A client that sends large requests, each of which writes, compares, reads or deletes about a hundred keys.
 * It also lets leases with that many keys expire. This tests requests that a node executes in steps, over
 * several event-loop turns, while other requests wait (src/kv/entry/partially-applied-entry.ts,
 * src/server/loop/writes/long-writes.ts). After the faults have stopped, the client sends a final read
 * through the same SDK instance, to check that the SDK has recovered.
 *
 * In a run with scaled-down limits, the client uses a few large records instead (requests/large-records.ts).
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import type { EngineDriver } from '../../../src/client/requests/driver.ts';
import type {
  KeyRange,
  Operation,
  PutOperation,
  Query,
  TxnStep,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { RequestedReadLevel } from '../../../src/wire/messages/client-protocol.ts';
import { InvariantViolation } from '../invariants/model/invariant.ts';
import type { HistorySink } from './recording/call-recorder.ts';
import { CallRecorder } from './recording/call-recorder.ts';
import { ClientLoop } from './recording/client-loop.ts';
import { ClientRuntime, grantedLeaseId, leaseGrantRequest } from './recording/client-runtime.ts';
import type { ClientTiming } from './recording/random-client.ts';
import { bytes, getQuery } from './requests/keys.ts';
import { generateLargeWrite } from './requests/large-records.ts';
import type { WorkloadRequest } from './requests/operations.ts';
import { withRandomReadLevel } from './requests/read-levels.ts';

const KEYS = 160;
/**
 * The most puts in one transaction. A transaction may have 128 operations, so this leaves room for other
 * steps.
 */
const MAX_PUTS = 120;
const MAX_PAUSE_MS = 800;
const TTLS_MS = [300, 1_500] as const;
const NO_LEASE = 0n;
/**
 * The deadline of the final read. It allows for the 5 s that the SDK may need to notice a dead connection.
 */
const SERVED_WITHIN_MS = 8_000;

export const CLIENTS_SERVED_INVARIANT = 'every client is served after healing';

export interface BulkClientContext {
  readonly driver: EngineDriver;
  readonly levels: readonly RequestedReadLevel[];
  readonly isNearLimits: boolean;
  /** False if the client is pinned to nodes that are not members. */
  readonly mayReachMember: () => boolean;
  readonly timeoutsMs: ClientTiming['timeoutsMs'];
}

interface BulkClientParts {
  readonly name: string;
  readonly world: BulkClientContext;
  readonly draws: RandomStream;
  readonly recording: HistorySink;
}

export class BulkClient {
  readonly #name: string;
  readonly #world: BulkClientContext;
  readonly #runtime: ClientRuntime;
  readonly #recorder: CallRecorder;
  readonly #draws: RandomStream;
  readonly #loop: ClientLoop;
  readonly #end: ClientLoop;
  #values = 0;
  /** The revision of the latest response to a write. */
  #revision = 1;

  constructor({ name, world, draws, recording }: BulkClientParts) {
    this.#name = name;
    this.#world = world;
    this.#runtime = new ClientRuntime(world.driver, recording.kernel);
    this.#recorder = new CallRecorder(`${name}h`, world.driver, recording);
    this.#draws = draws;
    this.#loop = new ClientLoop(recording, () => this.#run());
    this.#end = new ClientLoop(recording, () =>
      this.#checkServed(new CallRecorder(`${name}e`, world.driver, recording)),
    );
  }

  get open(): number {
    return this.#recorder.open;
  }

  start(): void {
    this.#loop.begin();
  }

  stop(): void {
    this.#loop.end();
    this.#end.begin();
  }

  async #run(): Promise<void> {
    while (this.#loop.shouldRun) {
      const request = withRandomReadLevel(await this.#generateRequest(), this.#world.levels, this.#draws);
      const reply = await this.#recorder.send(request, this.#draws.pick(this.#world.timeoutsMs));
      if (reply?.type === 'writeResponse') this.#revision = reply.response.revision;
      await this.#runtime.pause(this.#draws.below(MAX_PAUSE_MS));
    }
  }

  async #checkServed(recorder: CallRecorder): Promise<void> {
    const request = { type: 'read', query: getQuery('b'), level: 'linearizable', minRevision: 0 } as const;
    if ((await recorder.send(request, SERVED_WITHIN_MS)) !== null || !this.#world.mayReachMember()) return;
    const detail = `${this.#name} received no response for ${SERVED_WITHIN_MS} ms`;
    throw new InvariantViolation(CLIENTS_SERVED_INVARIANT, null, this.#runtime.now(), detail);
  }

  async #generateRequest(): Promise<WorkloadRequest> {
    const kind = this.#draws.below(100);
    if (this.#world.isNearLimits && kind < 90) {
      this.#values += 1;
      return toWriteRequest(generateLargeWrite(this.#draws, `${this.#name}.${this.#values}`, this.#revision));
    }
    if (kind < 35) {
      return toWriteRequest(
        txnOfPuts(this.#generatePuts(0, this.#draws.chance(40) ? await this.#grantLease() : NO_LEASE)),
      );
    }
    if (kind < 55) return toWriteRequest(deleteStep(this.#randomRange(), this.#draws.chance(30)));
    if (kind < 70) return toWriteRequest(this.#generateDeleteAndPutTxn());
    const level = this.#draws.chance(70) ? 'linearizable' : 'local';
    return { type: 'read', query: this.#generateScan(), level, minRevision: 0 };
  }

  /**
   * Requests a lease that is never renewed, so that its keys expire soon. Returns NO_LEASE if the request
   * fails.
   */
  async #grantLease(): Promise<bigint> {
    return (
      grantedLeaseId(await this.#runtime.sendUnrecorded(leaseGrantRequest(this.#draws.pick(TTLS_MS)))) ??
      NO_LEASE
    );
  }

  #generatePuts(from: number, lease: bigint): readonly PutOperation[] {
    const count = this.#draws.between(1, Math.min(MAX_PUTS, KEYS - from));
    const first = from + this.#draws.below(KEYS - from - count + 1);
    return Array.from({ length: count }, (_, position) => {
      this.#values += 1;
      const key = keyAt(first + position);
      const value = bytes(`${this.#name}.${this.#values}`);
      const put = { type: 'put', key, value, conditions: [], returnPrevious: false } as const;
      return lease === NO_LEASE ? put : { ...put, lease };
    });
  }

  /**
   * Draws a transaction that deletes the first half of this client's keys and writes some of the second half.
   * The last step is an increment. If the incremented key is not numeric, that step fails and rolls the
   * transaction back.
   */
  #generateDeleteAndPutTxn(): Operation {
    const range = { start: keyAt(0), end: keyAt(KEYS / 2) };
    const target = this.#randomRange();
    const operand = { type: 'version', number: this.#draws.between(1, 3) } as const;
    const risky: TxnStep = { type: 'increment', key: bytes(this.#draws.pick(['b', 'r0'])), by: 1n };
    return {
      type: 'txn',
      when: this.#draws.chance(50) ? [{ target, operator: this.#draws.pick(['<', '>']), operand }] : [],
      do: [deleteStep(range, false), ...this.#generatePuts(KEYS / 2, NO_LEASE), risky],
      otherwise: [deleteStep(target, true), risky],
    };
  }

  #generateScan(): Query {
    const some = { limit: 0, reverse: this.#draws.chance(30), keysOnly: this.#draws.chance(20) };
    return { type: 'scan', range: this.#randomRange(), countOnly: this.#draws.chance(20), ...some };
  }

  /** Draws a range of this client's keys: all of them, or those from a random key on. */
  #randomRange(): KeyRange {
    const from = this.#draws.chance(50) ? 0 : this.#draws.below(KEYS);
    return { start: keyAt(from), end: this.#draws.chance(50) ? bytes('c') : keyAt(KEYS) };
  }
}

function keyAt(position: number): Uint8Array {
  return bytes(`b${String(position).padStart(3, '0')}`);
}

function toWriteRequest(operation: Operation): WorkloadRequest {
  return { type: 'write', operation };
}

function txnOfPuts(puts: readonly PutOperation[]): Operation {
  return { type: 'txn', when: [], do: puts, otherwise: [] };
}

function deleteStep(target: KeyRange, returnPrevious: boolean): Extract<TxnStep, { type: 'delete' }> {
  return { type: 'delete', target, conditions: [], returnPrevious };
}
