import type { Entry, MembershipEntry } from '../../../../src/raft/contract/entry.ts';
import type { Membership } from '../../../../src/raft/contract/membership.ts';
import type { LogIndex, MemberId, Term } from '../../../../src/raft/contract/types.ts';
import { nodeNameOf } from '../../../../src/wire/names/member-id.ts';
import { canRemainNonVoter } from '../../../../src/wire/names/registrations.ts';
import type { Observation } from '../../invariants/model/invariant.ts';
import type { EntryWithTimes } from './final-checks.ts';

/** Keeps every entry that was ever committed, even after the nodes have compacted it out of their logs. */
export class CommittedArchive {
  readonly #committed: EntryWithTimes[] = [];
  #membership: Membership | null = null;
  #initialMembers: readonly MemberId[] = [];
  readonly #confirmed = new Set<MemberId>();
  /** The membership entries that any node has written beyond the last committed entry. */
  #proposed: readonly MembershipEntry[] = [];

  /**
   * When each entry that is not committed yet was first written, by index. A later term replaces an earlier
   * one.
   */
  readonly #written = new Map<LogIndex, { readonly term: Term; readonly atMs: number }>();

  /** All committed entries from index 1 on, each with the time at which it was first applied. */
  get committed(): readonly EntryWithTimes[] {
    return this.#committed;
  }

  /** The last committed membership; null if the members have never changed. */
  get membership(): Membership | null {
    return this.#membership;
  }

  /** The voters of the last committed membership; empty until an initial member has opened its log. */
  get voters(): readonly MemberId[] {
    return this.#membership?.voters ?? this.#initialMembers;
  }

  /**
   * The voters and replicas of the last committed membership. A learner that replaces a voter is not among
   * them.
   */
  get settledMembers(): readonly MemberId[] {
    return this.#membership === null ? this.#initialMembers : settledMembersOf(this.#membership);
  }

  /**
   * Every list of voters of which the cluster needs a majority now, or will once a proposed change is
   * committed. A joint membership has two lists.
   */
  get requiredVoterSets(): readonly (readonly MemberId[])[] {
    const proposed = this.#proposed.flatMap(({ membership }) => [membership.voters, membership.outgoing]);
    return [this.voters, this.#membership?.outgoing ?? [], ...proposed].filter(({ length }) => length > 0);
  }

  /** Whether a committed membership that is not joint has ever had this voter or replica. */
  wasEverSettled(member: MemberId): boolean {
    return this.#initialMembers.includes(member) || this.#confirmed.has(member);
  }

  /** Notes when entries are first written to a log, which their leader does before or as it sends them. */
  recordWritten(entries: readonly Entry[], now: number): void {
    for (const { index, term } of entries) {
      if (index > this.#committed.length && term > (this.#written.get(index)?.term ?? 0)) {
        this.#written.set(index, { term, atMs: now });
      }
    }
  }

  /**
   * Stores an entry when the first node applies it, and ignores later calls for the same index. Other checks
   * verify that all nodes apply the same entries.
   */
  add(entry: Entry, now: number): void {
    if (entry.index !== this.#committed.length + 1) return;
    this.#committed.push({ entry, proposedAtMs: this.#written.get(entry.index)?.atMs ?? now, atMs: now });
    this.#written.delete(entry.index);
    this.#proposed = this.#proposed.filter(({ index }) => index > entry.index);
    if (entry.kind !== 'membership') return;
    this.#membership = entry.membership;
    if (entry.membership.outgoing.length === 0) {
      for (const id of settledMembersOf(entry.membership)) this.#confirmed.add(id);
    }
  }

  /**
   * Records any membership that a node event contains, and returns the event. If the event is `started`, its
   * `entries` lack the entries that the node has compacted. This method prepends them from the archive of
   * committed entries, so that the invariant checks see the whole log.
   */
  observeAndFillCompacted(observation: Observation): Observation {
    if (observation.type === 'persist') {
      for (const entry of observation.write.append) {
        if (entry.kind === 'membership' && entry.index > this.#committed.length) {
          this.#proposed = [...this.#proposed, entry];
        }
      }
    }
    if (observation.type !== 'started') return observation;
    const [first] = observation.recovered.memberships;
    if (first?.index === 0) this.#initialMembers = first.membership.voters;
    if (observation.recovered.base.index === 0) return observation;
    const compacted = this.#committed.slice(0, observation.recovered.base.index).map(({ entry }) => entry);
    return { ...observation, entries: [...compacted, ...observation.entries] };
  }
}

export function settledMembersOf(membership: Membership): readonly MemberId[] {
  const { voters, learners } = membership;
  const replicas = learners.filter((id) => canRemainNonVoter(membership, id));
  return [...voters, ...replicas.filter((id) => !voters.map(nodeNameOf).includes(nodeNameOf(id)))];
}
