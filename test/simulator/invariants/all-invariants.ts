import type { MemberId } from '../../../src/raft/index.ts';
import { ClusterIdDurability } from './disks/cluster-id-durability.ts';
import { Durability } from './disks/durability.ts';
import { FsyncBeforeSend } from './disks/fsync-before-send.ts';
import { LogReadsMatchWrites } from './disks/log-reads-match-writes.ts';
import { CommitHistory } from './model/commit-history.ts';
import {
  type Invariant,
  InvariantViolation,
  type Observation,
  type ObservationType,
} from './model/invariant.ts';
import { PayloadHashes } from './model/payload-hash.ts';
import { ShadowLogs } from './model/shadow-logs.ts';
import { AppliedInOrder } from './raft/applied-in-order.ts';
import { CaughtUpVoters } from './raft/caught-up-voters.ts';
import { CommitsOwnTerm } from './raft/commits-own-term.ts';
import { CommittedOnQuorum } from './raft/committed-on-quorum.ts';
import { ElectionRestriction } from './raft/election-restriction.ts';
import { ElectionSafety } from './raft/election-safety.ts';
import { LeaderAppendOnly } from './raft/leader-append-only.ts';
import { LeaderCompleteness } from './raft/leader-completeness.ts';
import { LogMatching } from './raft/log-matching.ts';
import { MessageBudget, type MessageBudgetOptions } from './raft/message-budget.ts';
import { MonotonicState } from './raft/monotonic-state.ts';
import { StateMachineSafety } from './raft/state-machine-safety.ts';
import { DigestConsistency } from './service/digest-consistency.ts';

/**
 * The data that several invariant checks share. `Invariants.observe` updates it with each node event before
 * the checks run.
 */
export interface ClusterModel {
  readonly shadows: ShadowLogs;
  readonly history: CommitHistory;
  readonly hashes: PayloadHashes;
}

export function createClusterModel(): ClusterModel {
  const shadows = new ShadowLogs();
  return { shadows, history: new CommitHistory(shadows), hashes: new PayloadHashes() };
}

/**
 * Creates the invariant checks in the order in which they run. If one event violates two invariants, only the
 * first violation is reported. So the checks for root causes come before the checks for their consequences.
 */
export function createInvariants(
  voters: readonly MemberId[],
  model: ClusterModel,
  budget: MessageBudgetOptions,
): Invariant[] {
  const { shadows, history, hashes } = model;
  return [
    new ClusterIdDurability(),
    new Durability(shadows),
    new LogReadsMatchWrites(shadows),
    new MonotonicState(shadows),
    new FsyncBeforeSend(shadows),
    new ElectionRestriction(shadows),
    new ElectionSafety(shadows),
    new LeaderAppendOnly(shadows),
    new LeaderCompleteness(shadows, history),
    new LogMatching(shadows, hashes),
    new CommittedOnQuorum(voters, shadows, history),
    new CommitsOwnTerm(history),
    new CaughtUpVoters(shadows),
    new AppliedInOrder(),
    new StateMachineSafety(history, hashes),
    new DigestConsistency(),
    new MessageBudget(voters.length, budget),
  ];
}

/** Checks all invariants of one cluster. The caller must pass every node event to `observe`, in order. */
export class Invariants {
  readonly #model: ClusterModel;
  readonly #subscribers: Readonly<Record<ObservationType, readonly Invariant[]>>;
  #violation: InvariantViolation | null = null;

  /** `more` lists additional invariant checks, for example checks that need the run's fault schedule. */
  constructor(voters: readonly MemberId[], budget: MessageBudgetOptions, more: readonly Invariant[] = []) {
    this.#model = createClusterModel();
    this.#subscribers = groupByEventType([...createInvariants(voters, this.#model, budget), ...more]);
  }

  /**
   * The first invariant violation, or null. It is stored because the code under test may swallow the thrown
   * error.
   */
  get violation(): InvariantViolation | null {
    return this.#violation;
  }

  /** The highest index that any node knows to be committed. */
  get committed(): number {
    return this.#model.history.lastIndex;
  }

  /**
   * Passes a node event to every invariant check that subscribes to the event's type.
   * @throws InvariantViolation
   */
  observe(observation: Observation, nowMs: number): void {
    this.#model.shadows.observe(observation);
    this.#model.history.observe(observation);
    try {
      for (const invariant of this.#subscribers[observation.type]) invariant.observe(observation, nowMs);
    } catch (error) {
      if (error instanceof InvariantViolation) this.#violation ??= error;
      throw error;
    }
  }
}

function groupByEventType(
  invariants: readonly Invariant[],
): Readonly<Record<ObservationType, readonly Invariant[]>> {
  const subscribersOf = (type: ObservationType): readonly Invariant[] =>
    invariants.filter((invariant) => invariant.eventTypes.includes(type));
  return {
    opened: subscribersOf('opened'),
    bootstrapped: subscribersOf('bootstrapped'),
    started: subscribersOf('started'),
    restored: subscribersOf('restored'),
    ended: subscribersOf('ended'),
    persist: subscribersOf('persist'),
    durable: subscribersOf('durable'),
    read: subscribersOf('read'),
    sent: subscribersOf('sent'),
    applied: subscribersOf('applied'),
    answered: subscribersOf('answered'),
    turned: subscribersOf('turned'),
  };
}
