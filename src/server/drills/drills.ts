/**
 * Runs drills: failover tests in which an operator makes the leader fail on purpose. Checks that the drill is allowed,
 * stores a record of it, and injects the fault.
 */
import type { KvClient } from '../../api/local-client.ts';
import type { KvRecord, TxnOperation } from '../../kv/contract/operation.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { PeerStatus } from '../../raft/status.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { ErrorDetails } from '../../wire/errors.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { NodeStatus } from '../status/node-status.ts';
import { drillRefusal } from './preconditions.ts';
import { DRILLS_PREFIX } from '../../wire/keys/node-records.ts';
import { ALL_DRILLS, recordDrill } from './records.ts';
import type { DrillFacts } from './records.ts';
import { dateOf, datedKey, NewestDate } from '../contract/dated-records.ts';
import type { FaultName, Faults } from '../contract/faults.ts';

/**
 * The minimum time between the starts of two drills (failover tests), even if the leader has changed in between. It is
 * longer than the injected fault plus an election.
 */
export const BETWEEN_DRILLS_MS = 10_000;
const TIMEOUT_MS = 2_000;

export interface DrillOrder {
  readonly fault: FaultName;
  readonly forMs: Millis;
}

export interface DrilledNode {
  /** Injects faults into this node. Undefined if drills are not allowed. */
  readonly faults: Faults | undefined;
  status(): NodeStatus;
  core(): {
    readonly raft: { status(): { readonly peers: readonly PeerStatus[] } };
    readonly machine: Pick<StateMachine, 'isUnfinished' | 'query'>;
  } | null;
  readonly client: KvClient;
}

export interface BegunDrill extends DrillFacts {
  /** The key under which the drill is recorded in the store. */
  readonly key: string;
}

export class Drills {
  readonly #node: DrilledNode;
  readonly #newest: NewestDate;
  /**
   * When the injected fault ends, on this node's monotonic clock. Further drills (failover tests) are refused until
   * then. Without this, a node that a drill has isolated could accept another drill, because it may still act as
   * leader.
   */
  #struckUntil: Millis = 0;

  constructor(node: DrilledNode) {
    this.#node = node;
    this.#newest = new NewestDate(DRILLS_PREFIX, () => node.core()?.machine);
  }

  /** When the last drill began, in milliseconds since 1970; 0 if there was no drill. */
  get lastAt(): number {
    return this.#newest.date;
  }

  /** Rejects with DRILL_REFUSED if a drill is not possible now. */
  async check(order: DrillOrder): Promise<DrillFacts> {
    const faults = this.#allowed();
    await this.#recorded(faults);
    return this.#facts(order);
  }

  /**
   * Checks that a drill is allowed and stores its record. The calling code must then answer the operator's request, and
   * call `strike` to inject the fault.
   */
  async begin(order: DrillOrder): Promise<BegunDrill> {
    const faults = this.#allowed();
    const { records, revision } = await this.#recorded(faults);
    const facts = this.#facts(order);
    const key = datedKey(DRILLS_PREFIX, faults.date());
    if (!(await this.#written(recordDrill(key, facts, records, revision)))) {
      throw refused('another drill has just begun');
    }
    // Check again that this node is the leader. The successful write of the drill's record does not prove that, because
    // the write may have been forwarded to a new leader.
    this.#allowed();
    return { ...facts, key };
  }

  strike({ fault, forMs }: DrillOrder): void {
    const { faults } = this.#node;
    if (faults === undefined) return;
    this.#struckUntil = faults.now() + forMs;
    faults.strike(fault, forMs);
  }

  #allowed(): Faults {
    const { faults } = this.#node;
    const status = this.#node.status();
    if (faults === undefined) {
      throw refused(`drills are not allowed on ${status.id}`, {
        hint: 'start the nodes with --drills if the cluster may be without a leader for some seconds',
      });
    }
    if (faults.now() < this.#struckUntil) throw refused(`a drill is in progress on ${status.id}`);
    const followers = this.#node.core()?.raft.status().peers ?? [];
    const why = drillRefusal(status, followers, faults.now(), faults.silentMsMax);
    if (why !== null) throw refused(why, { hint: 'quorate status shows the state of the nodes' });
    return faults;
  }

  /** Reads the stored records of all drills. Rejects if the last drill is too recent to allow another. */
  async #recorded(faults: Faults): Promise<{
    readonly records: readonly KvRecord[];
    readonly revision: number;
  }> {
    const answer = await this.#node.client.read({
      timeoutMs: TIMEOUT_MS,
      level: 'linearizable',
      minRevision: 0,
      query: ALL_DRILLS,
    });
    if (answer.result.type !== 'scan')
      throw new QuorateError('INTERNAL', `a scan was answered with ${answer.result.type}`);
    const { records } = answer.result;
    const date = faults.date();
    // Ignore records with a future date: either they were written with a wrong clock, or this node's clock is wrong.
    const last = records.findLast((record) => dateOf(DRILLS_PREFIX, record) <= date);
    const agoMs = last === undefined ? Infinity : date - dateOf(DRILLS_PREFIX, last);
    if (agoMs < BETWEEN_DRILLS_MS) {
      const retryAfterMs = BETWEEN_DRILLS_MS - agoMs;
      const message = `the last drill began ${Math.ceil(agoMs / 1_000)} s ago, and there is a pause between drills`;
      throw refused(message, { retryAfterMs, hint: `try again in ${Math.ceil(retryAfterMs / 1_000)} s` });
    }
    return { records, revision: answer.revision };
  }

  /** Executes the transaction through the log. Returns true if its conditions held. */
  async #written(txn: TxnOperation): Promise<boolean> {
    const { reply } = await this.#node.client.write({ operation: txn, timeoutMs: TIMEOUT_MS });
    return reply.type === 'txn' && reply.succeeded;
  }

  #facts({ fault, forMs }: DrillOrder): DrillFacts {
    const { id, term } = this.#node.status();
    return { fault, node: id, term, forMs };
  }
}

function refused(why: string, details: ErrorDetails = {}): QuorateError {
  return new QuorateError('DRILL_REFUSED', `no drill now: ${why}`, { details });
}
