/**
 * Records which entries are committed, according to the nodes' own reports. A node reports a commit by
 * applying an entry, or through the commit index in an append, a disk write or its status. The first report
 * for an index determines the entry at that index (as in TigerBeetle's state_checker). Separate invariant
 * checks verify that the report was correct. In the example, an entry is shown as index@term.
 *
 *   n1 leads term 3 with log 1@1 2@3 3@3 and sends commit 2      ->  history 1@1 2@3, committed in term 3
 */
import type { LogIndex, MemberId, Term } from '../../../../src/raft/index.ts';
import type { Observation } from './invariant.ts';
import type { NodeShadow, ShadowLogs } from './shadow-logs.ts';

export class CommitHistory {
  readonly #shadows: ShadowLogs;
  readonly #terms: Term[] = [];
  /**
   * For each term, the highest index committed in it. An entry counts as committed in the current term of the
   * node that first reports the commit.
   */
  readonly #highest = new Map<Term, LogIndex>();
  #reporter: MemberId | null = null;
  #committedIn: Term | null = null;

  constructor(shadows: ShadowLogs) {
    this.#shadows = shadows;
  }

  get lastIndex(): LogIndex {
    return this.#terms.length;
  }

  /** The node that first reported the commit of the entry at `lastIndex`. */
  get lastCommitReporter(): MemberId | null {
    return this.#reporter;
  }

  /**
   * The term of the leader that first reported `lastIndex` as its commit index. null if that term is unknown,
   * for example because a node applied the entry before any leader reported it.
   */
  get lastCommitTerm(): Term | null {
    return this.#committedIn;
  }

  termAt(index: LogIndex): Term | undefined {
    return this.#terms[index - 1];
  }

  /** The highest index that was committed in a term below `term`. */
  highestIndexBeforeTerm(term: Term): LogIndex {
    let highest = 0;
    for (const [committedIn, index] of this.#highest) {
      if (committedIn < term && index > highest) highest = index;
    }
    return highest;
  }

  observe(observation: Observation): void {
    const { node } = observation;
    switch (observation.type) {
      case 'sent':
        if (observation.message.type === 'append') this.#recordCommit(node, observation.message.leaderCommit);
        return;
      case 'persist':
        return this.#recordCommit(node, observation.write.commitHint);
      case 'turned':
        return this.#recordCommit(node, observation.status.commitIndex);
      case 'applied':
        return this.#recordApplied(node, observation.entry.index, observation.entry.term);
      case 'opened':
      case 'bootstrapped':
      case 'answered':
      case 'read':
      case 'started':
      case 'restored':
      case 'durable':
      case 'ended':
        return;
    }
  }

  /**
   * Records the entries up to the commit index that `node` has reported. Stops early if the simulator has not
   * yet seen all of these entries in the node's log.
   */
  #recordCommit(node: MemberId, committed: LogIndex): void {
    if (committed <= this.lastIndex) return;
    const shadow = this.#shadows.of(node);
    this.#committedIn = null;
    while (this.lastIndex < committed) {
      const term = shadow.termAt(this.lastIndex + 1);
      if (term === undefined) return;
      this.#push(node, shadow, term);
    }
    if (shadow.isLeader) this.#committedIn = shadow.ledTerm;
  }

  #recordApplied(node: MemberId, index: LogIndex, term: Term): void {
    this.#recordCommit(node, index - 1);
    if (index !== this.lastIndex + 1) return;
    this.#push(node, this.#shadows.of(node), term);
    this.#committedIn = null;
  }

  #push(node: MemberId, shadow: NodeShadow, term: Term): void {
    this.#terms.push(term);
    this.#highest.set(shadow.written.term, this.lastIndex);
    this.#reporter = node;
  }
}
