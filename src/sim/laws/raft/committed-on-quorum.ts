/**
 * When an entry is first reported as committed, it is on the disks of a majority of the voters (Raft §5.3; dissertation
 * §3.5 and §10.2.1: a leader may commit without its own disk, but never without a majority).
 *
 * This law reads the disks and not the acknowledgements. So it detects a sync that was reported too early and a
 * majority that was counted wrongly. It also detects a stored commit index that was never reached, which would be
 * served as data after a restart. The log determines who votes (electorate.ts). A voter whose disk has lost data still
 * counts with the data that it had, because the node rejoins as a different member.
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

  /** Checks the newest committed entry and each newly committed membership entry. Log Matching covers the rest. */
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
   * Returns a set of voters of which no majority has the entry at `index` on disk; null if the entry has its quorum.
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
