/**
 * Invariant: when an entry is first reported as committed, it is on the disks of a majority of the voters
 * (Raft §5.3). The majority need not include the leader (dissertation §3.5 and §10.2.1). voter-sets.ts
 * determines the voters.
 *
 * The check looks at the disks, not at the acknowledgements. So it detects a sync that was reported too early
 * and a majority that was counted wrongly. It also detects a node that starts with a stored commit index that
 * the cluster never reached; that node would serve uncommitted data.
 *
 * After a voter's disk is wiped, the node rejoins under a new member id. The check still counts the old
 * member id as having its former entries. In the example, an entry is shown as index@term.
 *
 *   disks   n1 1@1 2@1 3@1    n2 1@1 2@1    n3 1@1
 *   n1 sends commit 2       allowed: n1 and n2 have 2@1
 *   n1 sends commit 3       <- broken: only n1 has 3@1
 */
import type { LogIndex, MemberId } from '../../../../src/raft/index.ts';
import type { CommitHistory } from '../model/commit-history.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import type { ShadowLogs } from '../model/shadow-logs.ts';
import { VoterSets } from '../model/voter-sets.ts';

interface MissingQuorum {
  readonly voters: readonly MemberId[];
  readonly holders: readonly MemberId[];
}

export class CommittedOnQuorum implements Invariant {
  // Guarantees: SAFETY-2, MEMBER-8
  readonly name = 'committed on a durable quorum';
  readonly eventTypes = ['started', 'persist', 'sent', 'applied', 'turned'] as const;
  readonly #voterSets: VoterSets;
  readonly #shadows: ShadowLogs;
  readonly #history: CommitHistory;
  #checkedIndex: LogIndex = 0;

  constructor(voters: readonly MemberId[], shadows: ShadowLogs, history: CommitHistory) {
    this.#voterSets = new VoterSets(voters, history);
    this.#shadows = shadows;
    this.#history = history;
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type === 'persist') this.#voterSets.recordWrite(observation.write);
    if (observation.type === 'started') {
      this.#voterSets.loadInitialVoters(observation.recovered);
      this.#checkCommitHint(observation.node, observation.recovered.commitHint, nowMs);
    }
    if (this.#history.lastIndex > this.#checkedIndex) this.#checkNewCommits(nowMs);
  }

  /**
   * Checks that a quorum has stored the newest committed entry and each newly committed membership entry. By
   * Log Matching, a node that has one of these entries also has all earlier entries.
   */
  #checkNewCommits(nowMs: number): void {
    const { lastIndex } = this.#history;
    const changes = this.#voterSets.membershipIndexesBetween(this.#checkedIndex, lastIndex);
    this.#checkedIndex = lastIndex;
    for (const index of new Set([...changes, lastIndex])) this.#checkIndex(index, nowMs);
  }

  #checkIndex(index: LogIndex, nowMs: number): void {
    const lack = this.#findMissingQuorum(index);
    if (lack === null) return;
    const { holders, voters } = lack;
    throw new InvariantViolation(
      this.name,
      this.#history.lastCommitReporter,
      nowMs,
      `it calls ${this.#formatPosition(index)} committed, which is on the disks of ${formatMembers(holders)} only, ` +
        `out of ${voters.length} voters`,
    );
  }

  /**
   * Checks that a quorum has the entry at `index` on disk, and returns null if so. Otherwise returns the set
   * of voters that lacks a majority, and those of its voters that do have the entry.
   */
  #findMissingQuorum(index: LogIndex): MissingQuorum | null {
    const term = this.#history.termAt(index) ?? 0;
    const holds = (voter: MemberId): boolean => this.#shadows.of(voter).disk.log.termAt(index) === term;
    const halves = this.#voterSets
      .voterSetsFor(index)
      .map((voters) => ({ voters, holders: voters.filter(holds) }));
    return halves.find(({ voters, holders }) => holders.length * 2 <= voters.length) ?? null;
  }

  #formatPosition(index: LogIndex): string {
    return `${index}@${this.#history.termAt(index)}`;
  }

  #checkCommitHint(node: MemberId, commitHint: LogIndex, nowMs: number): void {
    if (commitHint <= this.#history.lastIndex) return;
    throw new InvariantViolation(
      this.name,
      node,
      nowMs,
      `it opens with a commit index of ${commitHint}, but no node ever committed more than ${this.#history.lastIndex}`,
    );
  }
}

function formatMembers(holders: readonly MemberId[]): string {
  return holders.length === 0 ? 'nobody' : holders.join(' and ');
}
