/**
 * Tracks long writes, which affect many keys: deletions of ranges or of a lease's keys, and transactions that
 * compare or read ranges. A long write is a few bytes in the log, but may take seconds to apply, and all
 * later entries wait for it. So until it is applied, the leader appends no puts, increments, transactions or
 * other long writes. They wait in a queue that serves clients round-robin (`FairQueue`), so one client's long
 * writes cannot starve the other clients. The time that applying a long write takes is charged to its
 * principal, whose next long write waits equally long (`Scheduler.chargeBlocking`).
 *
 * Many shorter writes add up to the same delay, so the leader also limits the estimated work of all unapplied
 * entries. Earlier writes may fill a range before a write reads it. So a queued write is estimated again when
 * it leaves the queue, and each estimate allows for the keys that unapplied writes may create.
 */
import type { Millis } from '../../../base/clock.ts';
import { sumBy } from '../../../base/sum.ts';
import type { Bytes, Operation, TxnStep } from '../../../kv/contract/operation-and-query-types.ts';
import type { Principal } from '../../../kv/contract/principal.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import { isWrite } from '../../../ops/index.ts';
import { declaredKeyAccessesOf, touchedRangeOf } from '../../../ops/touched-keys.ts';
import type { LogIndex, Term } from '../../../raft/contract/types.ts';
import { type EncodedRequest, maxEncodedRequestBytes, NO_SIZE_LIMITS } from '../../../wire/log/envelope.ts';
import {
  isBlindPut,
  peekOperationFlag,
  peekOperationSpec,
  peekOperationType,
} from '../../../wire/operations/header.ts';
import { FLAG_RANGE } from '../../../wire/operations/header-layout.ts';
import { decodePrefixedOperation } from '../../../wire/operations/session-prefix.ts';
import { isRenewal, isSheddable } from '../../../wire/operations/write-priority.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import type { Scheduler } from '../../scheduling/scheduler.ts';
import type { Proposal, ProposalOrigin } from './proposal.ts';

/**
 * The leader's queue of writes shares capacity between clients by bytes (`FairQueue`). Each key that a write
 * affects adds this many bytes to the write's cost there.
 */
const BYTES_PER_KEY = 1_024;
/**
 * The most affected keys that count toward a write's cost in the leader's queue (`FairQueue`). A higher limit
 * is unnecessary: at this cost, other clients are already served many times before the write.
 */
const MAX_COUNTED_KEYS = 4_096;
/**
 * A write that affects at most this many keys does not count as long: it takes a fraction of a millisecond.
 */
const MAX_SHORT_WRITE_KEYS = 64;
/** Expensive writes lose their priority while the estimated work ahead of them exceeds this many keys. */
const MAX_PRIORITY_KEYS = 1_024;
/** About the encoded size of a transaction's smallest put. */
const MIN_PUT_BYTES = 16;
/**
 * Each range is assumed to get one in this many of the keys that unapplied writes may create. If it gets all
 * of them, the unapplied entries compare 64 × 4,096 keys, which is about the limit of one transaction.
 */
const NEW_KEYS_PER_RANGE_KEY = 64;

/** Returns about how many keys the write can create at most, without decoding it. */
function maxNewKeys({ operation }: EncodedRequest): number {
  return peekOperationType(operation) === 'txn' ? operation.length / MIN_PUT_BYTES : 1;
}

export function proposalCostBytes({ encoded, keys }: Pick<Proposal, 'encoded' | 'keys'>): number {
  return maxEncodedRequestBytes(encoded) + BYTES_PER_KEY * keys;
}

function isLongWrite({ mayTakeLong, keys }: Proposal): boolean {
  // A write without ranges reaches the highest estimate by reading megabytes of values.
  return mayTakeLong ? keys > MAX_SHORT_WRITE_KEYS : keys >= MAX_COUNTED_KEYS;
}

/** Estimates the work that the request would cause now, in keys (`StateMachine.estimateKeyCount`). */
export function estimateRequestKeyCount(
  machine: StateMachine,
  { operation, session, sequence }: EncodedRequest,
  extraRangeKeys = 0,
): number {
  const replayKeys = session === 0n ? 0 : machine.estimateReplayKeyCount(session, sequence);
  const decoded =
    isBlindPut(operation) || isRenewal(operation) ? null : decodePrefixedOperation(operation, NO_SIZE_LIMITS);
  const keys = decoded?.ok
    ? machine.estimateKeyCount(decoded.value.operation, MAX_COUNTED_KEYS, extraRangeKeys)
    : 0;
  return Math.min(replayKeys + keys, MAX_COUNTED_KEYS);
}

/**
 * Whether the operation may affect an unbounded number of keys. Call it once per write: it decodes
 * transactions.
 */
export function mayAffectManyKeys(operation: Bytes): boolean {
  if (peekOperationType(operation) !== 'txn') {
    return (
      peekOperationFlag(operation, FLAG_RANGE) || peekOperationSpec(operation)?.deletesUnnamedKeys === true
    );
  }
  const decoded = decodePrefixedOperation(operation, NO_SIZE_LIMITS);
  return decoded.ok && hasRange(decoded.value.operation);
}

function hasRange(step: Operation | TxnStep): boolean {
  if (step.type === 'txn') {
    return (
      step.when.some(({ target, operand }) => target.end !== null && operand.type !== 'count') ||
      [...step.do, ...step.otherwise].some(hasRange)
    );
  }
  if (step.type === 'historical') return step.read.type === 'scan';
  if (step.type === 'scan') return !step.countOnly;
  return isWrite(step) && declaredKeyAccessesOf(step).some((access) => touchedRangeOf(access).end !== null);
}

interface UnappliedEntry {
  readonly term: Term;
  readonly index: LogIndex;
  readonly keys: number;
  readonly newKeys: number;
  /** The principal of the entry's long write; undefined if it has none. */
  readonly longWriter: Principal | undefined;
  /** When the state machine began to apply the entry. */
  begunAt?: Millis;
}

export class LongWrites {
  readonly #scheduler: Scheduler;
  readonly #machine: StateMachine;
  readonly #view: LeaderView;
  /** The entries that this leader has appended but not applied. */
  #unapplied: UnappliedEntry[] = [];
  /**
   * The estimated work ahead of a new write, in keys: that of `#unapplied` at the last call of `budgetBytes`,
   * plus that of the writes that have arrived since.
   */
  #pendingKeys = 0;
  /** The keys that the writes ahead of a new or dequeued write may create (`maxNewKeys`). */
  #newKeys = 0;

  constructor(machine: StateMachine, view: LeaderView, scheduler: Scheduler) {
    this.#scheduler = scheduler;
    this.#machine = machine;
    this.#view = view;
  }

  /** Estimates the cost of a write, and decides its priority. */
  toProposal(origin: ProposalOrigin, encoded: EncodedRequest): Proposal {
    const mayTakeLong = mayAffectManyKeys(encoded.operation);
    const keys = this.#estimate(encoded);
    this.#newKeys += maxNewKeys(encoded);
    this.#pendingKeys += keys;
    const isCheap = keys === 0 && !mayTakeLong;
    const fitsLimit = keys <= MAX_SHORT_WRITE_KEYS && this.#pendingKeys <= MAX_PRIORITY_KEYS;
    const hasPriority = !isSheddable(encoded.operation) && (isCheap || fitsLimit);
    return { origin, encoded, mayTakeLong, keys, hasPriority };
  }

  #estimate(encoded: EncodedRequest): number {
    return estimateRequestKeyCount(this.#machine, encoded, Math.ceil(this.#newKeys / NEW_KEYS_PER_RANGE_KEY));
  }

  /** Estimates a write again, because its ranges, values or lease may have grown while it was queued. */
  onDequeued(proposal: Proposal): void {
    proposal.keys = this.#estimate(proposal.encoded);
    this.#newKeys += maxNewKeys(proposal.encoded);
  }

  recordAppended(proposals: readonly Proposal[], term: Term, index: LogIndex): void {
    this.#unapplied.push({
      term,
      index,
      keys: sumBy(proposals, ({ keys }) => keys),
      newKeys: sumBy(proposals, ({ encoded }) => maxNewKeys(encoded)),
      longWriter: proposals.find(isLongWrite)?.encoded.principal,
    });
  }

  /** Whether the write is long, and its principal is still in debt for an earlier long write or read. */
  readonly mustWait = (proposal: Proposal): boolean => {
    if (!this.#scheduler.isInDebt(proposal.encoded.principal)) return false;
    if (proposal.mayTakeLong && !isLongWrite(proposal)) proposal.keys = this.#estimate(proposal.encoded);
    return isLongWrite(proposal);
  };

  /**
   * Forgets the applied entries, and charges their long writes. Also forgets entries of an earlier term,
   * because they may have been overwritten. Called at least once in every turn, and after each append.
   */
  settleApplied(now: Millis): void {
    this.#newKeys = 0;
    if (this.#unapplied.length === 0) return;
    const { appliedIndex, isUnfinished } = this.#machine;
    const finishedIndex = isUnfinished ? appliedIndex - 1 : appliedIndex;
    for (const entry of this.#unapplied) {
      if (entry.longWriter === undefined || entry.index > appliedIndex) continue;
      entry.begunAt ??= now;
      if (entry.index <= finishedIndex) this.#scheduler.chargeBlocking(entry.longWriter, entry.begunAt);
    }
    this.#unapplied = this.#unapplied.filter(
      ({ term, index }) => term === this.#view.term && index > finishedIndex,
    );
    this.#newKeys = sumBy(this.#unapplied, ({ newKeys }) => newKeys);
  }

  /** Returns how much of `roomBytes` the unapplied entries leave for further writes; 0 during a long write. */
  budgetBytes(roomBytes: number): number {
    this.#pendingKeys = sumBy(this.#unapplied, ({ keys }) => keys);
    if (this.#machine.isUnfinished || this.#unapplied.some(({ longWriter }) => longWriter !== undefined)) {
      return 0;
    }
    return roomBytes - BYTES_PER_KEY * this.#pendingKeys;
  }
}
