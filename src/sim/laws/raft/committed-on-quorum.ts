/**
 * Invariant: when an entry is first reported as committed, it is on the disks of a majority of the voters (Raft §5.3).
 * The majority need not include the leader (dissertation §3.5 and §10.2.1). electorate.ts determines the voters.
 *
 * The check looks at the disks, not at the acknowledgements. So it detects a sync that was reported too early and a
 * majority that was counted wrongly. It also detects a node that starts with a stored commit index that the cluster
 * never reached; that node would serve uncommitted data.
 *
 * After a voter's disk is wiped, the node rejoins under a new member id. The check still counts the old member id as
 * having its former entries. In the example, an entry is shown as index@term.
 *
 *   disks   n1 1@1 2@1 3@1    n2 1@1 2@1    n3 1@1
 *   n1 sends commit 2       allowed: n1 and n2 have 2@1
 *   n1 sends commit 3       <- broken: only n1 has 3@1
 */
import type { LogIndex, MemberId } from '../../../raft/index.ts';
import { type Law, LawBroken, type Observation } from '../model/law.ts';
import type { CommitHistory } from '../model/commit-history.ts';
import { Electorate } from '../model/electorate.ts';
import type { ShadowLogs } from '../model/shadow-logs.ts';

interface Lack {
  readonly voters: readonly MemberId[];
  readonly holders: readonly MemberId[];
}

export class CommittedOnQuorum implements Law {
  readonly name = 'committed on a durable quorum';
  readonly hears = ['started', 'persist', 'sent', 'applied', 'turned'] as const;
  readonly #electorate: Electorate;
  readonly #shadows: ShadowLogs;
  readonly #history: CommitHistory;
  #judged: LogIndex = 0;

  constructor(voters: readonly MemberId[], shadows: ShadowLogs, history: CommitHistory) {
    this.#electorate = new Electorate(voters, history);
    this.#shadows = shadows;
    this.#history = history;
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type === 'persist') this.#electorate.learn(observation.write);
    if (observation.type === 'started') {
      this.#electorate.started(observation.recovered);
      this.#remembers(observation.node, observation.recovered.commitHint, nowMs);
    }
    if (this.#history.lastIndex > this.#judged) this.#judge(nowMs);
  }

  /**
   * Checks that a quorum has stored the newest committed entry and each newly committed membership entry. By Log
   * Matching, a node that has one of these entries also has all earlier entries.
   */
  #judge(nowMs: number): void {
    const { lastIndex } = this.#history;
    const changes = this.#electorate.changesIn(this.#judged, lastIndex);
    this.#judged = lastIndex;
    for (const index of new Set([...changes, lastIndex])) this.#judgeAt(index, nowMs);
  }

  #judgeAt(index: LogIndex, nowMs: number): void {
    const lack = this.#lackOf(index);
    if (lack === null) return;
    const { holders, voters } = lack;
    throw new LawBroken(
      this.name,
      this.#history.claimant,
      nowMs,
      `it calls ${this.#at(index)} committed, which is on the disks of ${named(holders)} only, ` +
        `out of ${voters.length} voters`,
    );
  }

  /**
   * Checks that a quorum has the entry at `index` on disk, and returns null if so. Otherwise returns the set of voters
   * that lacks a majority, and those of its voters that do have the entry.
   */
  #lackOf(index: LogIndex): Lack | null {
    const term = this.#history.termAt(index) ?? 0;
    const holds = (voter: MemberId): boolean => this.#shadows.of(voter).disk.log.termAt(index) === term;
    const halves = this.#electorate
      .halvesFor(index)
      .map((voters) => ({ voters, holders: voters.filter(holds) }));
    return halves.find(({ voters, holders }) => holders.length * 2 <= voters.length) ?? null;
  }

  #at(index: LogIndex): string {
    return `${index}@${this.#history.termAt(index)}`;
  }

  #remembers(node: MemberId, commitHint: LogIndex, nowMs: number): void {
    if (commitHint <= this.#history.lastIndex) return;
    throw new LawBroken(
      this.name,
      node,
      nowMs,
      `it opens with a commit index of ${commitHint}, but no node ever committed more than ${this.#history.lastIndex}`,
    );
  }
}

function named(holders: readonly MemberId[]): string {
  return holders.length === 0 ? 'nobody' : holders.join(' and ');
}
