import type { MemberId } from '../../raft/index.ts';
import { AppliedInOrder } from './raft/applied-in-order.ts';
import { CaughtUpVoters } from './raft/caught-up-voters.ts';
import { CommitHistory } from './model/commit-history.ts';
import { CommitsOwnTerm } from './raft/commits-own-term.ts';
import { CommittedOnQuorum } from './raft/committed-on-quorum.ts';
import { Durability } from './disks/durability.ts';
import { ElectionSafety } from './raft/election-safety.ts';
import { EqualDigests } from './service/equal-digests.ts';
import { type Law, LawBroken, type Observation, type ObservationType } from './model/law.ts';
import { KeepsItsCluster } from './disks/keeps-its-cluster.ts';
import { LeaderAppendOnly } from './raft/leader-append-only.ts';
import { LeaderCompleteness } from './raft/leader-completeness.ts';
import { LogMatching } from './raft/log-matching.ts';
import { MessageBudget, type MessageBudgetOptions } from './raft/message-budget.ts';
import { NeverBack } from './raft/monotonic-state.ts';
import { PayloadHashes } from './model/payload-hash.ts';
import { PromiseBeforeFsync } from './disks/promise-before-fsync.ts';
import { ReadsAsWritten } from './disks/reads-as-written.ts';
import { ShadowLogs } from './model/shadow-logs.ts';
import { StateMachineSafety } from './raft/state-machine-safety.ts';
import { VotesForAsGood } from './raft/election-restriction.ts';

/**
 * The data that several invariant checks share. `Laws.observe` updates it with each node event before the checks run.
 */
export interface Books {
  readonly shadows: ShadowLogs;
  readonly history: CommitHistory;
  readonly hashes: PayloadHashes;
}

export function newBooks(): Books {
  const shadows = new ShadowLogs();
  return { shadows, history: new CommitHistory(shadows), hashes: new PayloadHashes() };
}

/**
 * Creates the invariant checks ("laws") in the order in which they run. If one event violates two invariants, only the
 * first violation is reported. So the checks for root causes come before the checks for their consequences.
 */
export function lawsFor(voters: readonly MemberId[], books: Books, budget: MessageBudgetOptions): Law[] {
  const { shadows, history, hashes } = books;
  return [
    new KeepsItsCluster(),
    new Durability(shadows),
    new ReadsAsWritten(shadows),
    new NeverBack(shadows),
    new PromiseBeforeFsync(shadows),
    new VotesForAsGood(shadows),
    new ElectionSafety(shadows),
    new LeaderAppendOnly(shadows),
    new LeaderCompleteness(shadows, history),
    new LogMatching(shadows, hashes),
    new CommittedOnQuorum(voters, shadows, history),
    new CommitsOwnTerm(history),
    new CaughtUpVoters(shadows),
    new AppliedInOrder(),
    new StateMachineSafety(history, hashes),
    new EqualDigests(),
    new MessageBudget(voters.length, budget),
  ];
}

/** Checks all invariants ("laws") of one cluster. The caller must pass every node event to `observe`, in order. */
export class Laws {
  readonly #books: Books;
  readonly #hearers: Readonly<Record<ObservationType, readonly Law[]>>;
  #broken: LawBroken | null = null;

  /** `more` lists additional invariant checks, for example checks that need the run's fault schedule. */
  constructor(voters: readonly MemberId[], budget: MessageBudgetOptions, more: readonly Law[] = []) {
    this.#books = newBooks();
    this.#hearers = byType([...lawsFor(voters, this.#books, budget), ...more]);
  }

  /** The first invariant violation, or null. It is stored because the code under test may swallow the thrown error. */
  get broken(): LawBroken | null {
    return this.#broken;
  }

  /** The highest index that any node knows to be committed. */
  get committed(): number {
    return this.#books.history.lastIndex;
  }

  /** Passes a node event to every invariant check that subscribes to the event's type. @throws LawBroken */
  observe(observation: Observation, nowMs: number): void {
    this.#books.shadows.observe(observation);
    this.#books.history.observe(observation);
    try {
      for (const law of this.#hearers[observation.type]) law.observe(observation, nowMs);
    } catch (error) {
      if (error instanceof LawBroken) this.#broken ??= error;
      throw error;
    }
  }
}

function byType(laws: readonly Law[]): Readonly<Record<ObservationType, readonly Law[]>> {
  const hearing = (type: ObservationType): readonly Law[] => laws.filter((law) => law.hears.includes(type));
  return {
    opened: hearing('opened'),
    founded: hearing('founded'),
    started: hearing('started'),
    restored: hearing('restored'),
    ended: hearing('ended'),
    persist: hearing('persist'),
    durable: hearing('durable'),
    read: hearing('read'),
    sent: hearing('sent'),
    applied: hearing('applied'),
    answered: hearing('answered'),
    turned: hearing('turned'),
  };
}
