import type { Entry } from '../../../raft/contract/entry.ts';
import type { Membership } from '../../../raft/contract/membership.ts';
import type { LogIndex, MemberId } from '../../../raft/contract/types.ts';
import type { Observation } from '../../laws/model/law.ts';
import type { Committed } from './judge-run.ts';

/** Keeps every entry that was ever committed, even after the nodes have compacted it out of their logs. */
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
   * Whether a membership change is in progress: its entry is uncommitted, or the membership is joint. The simulator
   * damages no data during a change. A quorum then needs a majority of both the old and the new voters, so the loss of
   * one data directory could stop any Raft cluster permanently.
   */
  get isChanging(): boolean {
    return this.#changeAt > this.#committed.length || (this.#membership?.outgoing ?? []).length > 0;
  }

  /** The initial voters of the cluster; null until one of them has opened its log. */
  get founders(): readonly MemberId[] | null {
    return this.#founders;
  }

  /**
   * Stores an entry when the first node applies it, and ignores later calls for the same index. Other checks verify
   * that all nodes apply the same entries.
   */
  keep(entry: Entry, now: number): void {
    if (entry.index !== this.#committed.length + 1) return;
    this.#committed.push({ entry, atMs: now });
    if (entry.kind === 'membership') this.#membership = entry.membership;
  }

  /**
   * Records any membership that a node event contains, and returns the event. If the event is `started`, its `entries`
   * lack the entries that the node has compacted. This method prepends them from the archive of committed entries, so
   * that the invariant checks see the whole log.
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
