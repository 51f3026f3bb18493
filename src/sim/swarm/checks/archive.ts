import type { Entry } from '../../../raft/contract/entry.ts';
import type { Membership } from '../../../raft/contract/membership.ts';
import type { LogIndex, MemberId } from '../../../raft/contract/types.ts';
import type { Observation } from '../../laws/model/law.ts';
import type { Committed } from './judge-run.ts';

/** Keeps all entries that were ever committed, even if no log has them any more. */
export class Archive {
  readonly #committed: Committed[] = [];
  #membership: Membership | null = null;
  #founders: readonly MemberId[] | null = null;
  /** The highest index at which any node has written a membership entry, committed or not. */
  #changeAt: LogIndex = 0;

  /** All committed entries from index 1 on, each with the time at which it was first applied. */
  get committed(): readonly Committed[] {
    return this.#committed;
  }

  /** The last committed membership; null if the members have never changed. */
  get membership(): Membership | null {
    return this.#membership;
  }

  /**
   * Whether a membership change is uncommitted or joint. A quorum may then need both old and new voters, so losing one
   * more data directory could stop the cluster for good, as with any Raft.
   */
  get isChanging(): boolean {
    return this.#changeAt > this.#committed.length || (this.#membership?.outgoing ?? []).length > 0;
  }

  /** The voters with which the cluster was founded; null until the first founder has opened its log. */
  get founders(): readonly MemberId[] | null {
    return this.#founders;
  }

  /** Stores an entry when the first node applies it. Later calls are ignored; the laws check that all nodes agree. */
  keep(entry: Entry, now: number): void {
    if (entry.index !== this.#committed.length + 1) return;
    this.#committed.push({ entry, atMs: now });
    if (entry.kind === 'membership') this.#membership = entry.membership;
  }

  /**
   * Notes membership entries and founders, and returns the observation. A `started` observation gets the compacted
   * entries added to its log. The archive has them all, because a node applied them before it made a snapshot.
   */
  completed(observation: Observation): Observation {
    if (observation.type === 'persist') {
      for (const entry of observation.write.append)
        if (entry.kind === 'membership') this.#changeAt = Math.max(this.#changeAt, entry.index);
    }
    if (observation.type !== 'started') return observation;
    const [first] = observation.recovered.memberships;
    if (first?.index === 0) this.#founders = first.membership.voters;
    if (observation.recovered.base.index === 0) return observation;
    const compacted = this.#committed.slice(0, observation.recovered.base.index).map(({ entry }) => entry);
    return { ...observation, entries: [...compacted, ...observation.entries] };
  }
}
