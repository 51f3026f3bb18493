/**
 * Tracks long writes, which affect many keys: deletions of ranges or of a lease's keys, and transactions that compare
 * or read ranges. A long write is a few bytes in the log, but may take seconds to apply, and all later entries wait for
 * it. So until it is applied, the leader appends no puts, increments, transactions or other long writes. They wait in a
 * queue that serves clients round-robin (`FairQueue`), so one client's long writes cannot starve the other clients.
 */
import type { Bytes, Operation, TxnStep } from '../../../kv/contract/operation-and-query-types.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import { declaredKeyAccessesOf, rangeOf } from '../../../ops/touched-keys.ts';
import { isWrite } from '../../../ops/index.ts';
import type { LogIndex, LogPosition, Term } from '../../../raft/contract/types.ts';
import { decodeOperationWithAck } from '../../../wire/operations/acknowledged-operation.ts';
import { ANY_SIZE, maxEncodedRequestBytes } from '../../../wire/log/envelope.ts';
import {
  FLAG_RANGE,
  peekOperationFlag,
  peekOperationSpec,
  peekOperationType,
} from '../../../wire/operations/header.ts';
import type { LeaderView } from '../../runtime/core/leader-view.ts';
import type { Proposal } from './proposal.ts';

/**
 * The leader's queue of writes shares capacity between clients by bytes (`FairQueue`). Each key that a write affects
 * adds this many bytes to the write's cost there.
 */
const BYTES_PER_KEY = 1_024;
/**
 * The most affected keys that count towards a write's cost in the leader's queue (`FairQueue`). A higher limit is
 * unnecessary: at this cost, other clients are already served many times before the write.
 */
const MAX_COUNTED_KEYS = 4_096;
/** A write that affects at most this many keys does not count as long: it takes a fraction of a millisecond. */
const MAX_SHORT_WRITE_KEYS = 64;

export function proposalCostBytes({ encoded, keys }: Pick<Proposal, 'encoded' | 'keys'>): number {
  return maxEncodedRequestBytes(encoded) + BYTES_PER_KEY * keys;
}

export function isLongWrite({ keys }: Pick<Proposal, 'keys'>): boolean {
  return keys > MAX_SHORT_WRITE_KEYS;
}

/** Whether the operation may affect an unbounded number of keys. Call it once per write: it decodes transactions. */
export function mayAffectManyKeys(operation: Bytes): boolean {
  if (peekOperationType(operation) !== 'txn')
    return (
      peekOperationFlag(operation, FLAG_RANGE) || peekOperationSpec(operation)?.deletesUnnamedKeys === true
    );
  const decoded = decodeOperationWithAck(operation, ANY_SIZE);
  return decoded.ok && hasRange(decoded.value.operation);
}

function hasRange(step: Operation | TxnStep): boolean {
  if (step.type === 'txn') {
    return (
      step.when.some(({ target }) => target.end !== null) || [...step.do, ...step.otherwise].some(hasRange)
    );
  }
  if (step.type === 'scan') return !step.countOnly;
  return isWrite(step) && declaredKeyAccessesOf(step).some((access) => rangeOf(access).end !== null);
}

export class LongWrites {
  readonly #machine: Pick<StateMachine, 'appliedIndex' | 'isUnfinished' | 'estimateKeyCount'>;
  readonly #view: LeaderView;
  /** The log position of the last long write (a write that affects many keys) that this leader has appended. */
  #last: LogPosition = { term: 0, index: 0 };

  constructor(
    machine: Pick<StateMachine, 'appliedIndex' | 'isUnfinished' | 'estimateKeyCount'>,
    view: LeaderView,
  ) {
    this.#machine = machine;
    this.#view = view;
  }

  /** Estimates how many keys the operation would affect now. */
  estimateKeys(operation: Bytes): number {
    const decoded = decodeOperationWithAck(operation, ANY_SIZE);
    return decoded.ok ? this.#machine.estimateKeyCount(decoded.value.operation, MAX_COUNTED_KEYS) : 0;
  }

  recordAppended(proposals: readonly Proposal[], term: Term, index: LogIndex): void {
    if (proposals.some(isLongWrite)) this.#last = { term, index };
  }

  /**
   * Whether a write that affects many keys is being applied, or is in the log and not applied yet. An unapplied write
   * from an earlier term is ignored, because its entry may have been overwritten.
   */
  get isInProgress(): boolean {
    const { term, index } = this.#last;
    const isInLog = term === this.#view.term && index > this.#machine.appliedIndex;
    return isInLog || this.#machine.isUnfinished;
  }
}
