import type {
  DurableState,
  Entry,
  HardState,
  LogPosition,
  LogWrite,
  Membership,
  MembershipAt,
  RaftStatus,
  TermRun,
} from '../../../src/raft/index.ts';

/** The state after all entries up to `last`. Only that position matters in this test. */
export interface Snapshot {
  /** The term of the node when it created the snapshot. */
  readonly term: number;
  readonly last: LogPosition;
  readonly membership: Membership;
}

/** The data that survives a crash. Each write is stored completely or not at all. */
export class Disk {
  hardState: HardState = { term: 0, votedFor: null };
  /** The log begins after this position, with this membership. */
  base: LogPosition = { index: 0, term: 0 };
  #first: MembershipAt;
  entries: Entry[] = [];
  commitHint = 0;
  /** The newest snapshot, created here or received. */
  snapshot: Snapshot;

  constructor(genesis: Membership) {
    this.#first = { index: 0, membership: genesis };
    this.snapshot = { term: 0, last: this.base, membership: genesis };
  }

  get lastIndex(): number {
    return this.base.index + this.entries.length;
  }

  perform(write: LogWrite): void {
    if (write.hardState !== null) this.hardState = write.hardState;
    if (write.truncateFrom !== null) this.entries.length = write.truncateFrom - 1 - this.base.index;
    for (const entry of write.append) {
      if (entry.index !== this.lastIndex + 1) throw new Error(`a write leaves a gap before ${entry.index}`);
      this.entries.push(entry);
    }
    if (write.commitHint > this.lastIndex) throw new Error('the commit hint is beyond the log');
    this.commitHint = Math.max(this.commitHint, write.commitHint);
  }

  termAt(index: number): number {
    return index === this.base.index ? this.base.term : (this.read(index, index)[0]?.term ?? 0);
  }

  /** Returns nothing if the first entry is compacted. */
  read(from: number, to: number): readonly Entry[] {
    const { index } = this.base;
    return from > index ? this.entries.slice(from - index - 1, to - index) : [];
  }

  /** Takes a snapshot of everything that is applied, and then trims the log up to `base`. */
  compact({ term, lastApplied }: Pick<RaftStatus, 'term' | 'lastApplied'>, base: number): void {
    const { membership } = this.#membershipAt(lastApplied);
    this.snapshot = { term, last: this.#positionAt(lastApplied), membership };
    const kept = this.read(base + 1, this.lastIndex);
    this.#resetTo(this.#positionAt(base), this.#membershipAt(base), kept);
  }

  /**
   * Returns what a node finds when it starts. If the log does not contain the end of the newest snapshot, it
   * begins again after that.
   */
  recover(): DurableState {
    const { last, membership } = this.snapshot;
    if (this.termAt(last.index) !== last.term) this.#resetTo(last, { index: last.index, membership }, []);
    const terms: TermRun[] = [];
    for (const { index, term } of this.entries) {
      if (term !== terms[terms.length - 1]?.term) terms.push({ from: index, term, id: 0 });
    }
    return {
      hardState: this.hardState,
      base: this.base,
      last: this.#positionAt(this.lastIndex),
      terms,
      memberships: this.memberships,
      commitHint: this.commitHint,
    };
  }

  #resetTo(base: LogPosition, first: MembershipAt, entries: readonly Entry[]): void {
    this.base = base;
    this.#first = first;
    this.entries = [...entries];
  }

  #positionAt(index: number): LogPosition {
    return { index, term: this.termAt(index) };
  }

  #membershipAt(index: number): MembershipAt {
    return this.memberships.findLast((each) => each.index <= index) ?? this.#first;
  }

  get memberships(): readonly MembershipAt[] {
    return [this.#first, ...this.entries.filter((entry) => entry.kind === 'membership')];
  }
}
