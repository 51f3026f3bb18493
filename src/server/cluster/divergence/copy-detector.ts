/**
 * Finds a process that runs on a copy of a member's data directory, at another address. No node dials the
 * copy, so it keeps sending join requests. The member itself has no reason to send them over a working
 * connection with its leader.
 *
 * A copy that dials the other nodes takes their connections from the member. The transport reports that
 * (peer-links.ts).
 */
import type { Millis } from '../../../base/clock.ts';
import type { MemberId } from '../../../raft/contract/types.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';

/** A member that has moved, or has just connected, stops asking well before this. */
const CONFIRM_MS: Millis = 5_000;
/** A copy asks every second. After this long without a request, it has stopped. */
export const FORGET_MS: Millis = 3_000;

export interface NodeCopy {
  readonly id: string;
  /** The peer address of the copy. */
  readonly address: string;
}

export interface CopyObservation {
  readonly member: MemberId;
  /** The peer address in the join request. */
  readonly address: string;
  /** The number of this node's connection to the member. */
  readonly linkId: number;
}

export class CopyDetector {
  readonly #suspects = new Map<MemberId, { linkId: number; address: string; since: Millis; until: Millis }>();

  /**
   * Records the join request of a connected member that names another address. Returns true if a copy has
   * sent it.
   */
  record({ member, address, linkId }: CopyObservation, now: Millis): boolean {
    for (const [id, { until }] of this.#suspects) if (now - until >= FORGET_MS) this.#suspects.delete(id);
    const known = this.#suspects.get(member);
    const since = known?.linkId === linkId ? known.since : now;
    this.#suspects.set(member, { linkId, address, since, until: now });
    return now - since >= CONFIRM_MS;
  }

  copies(now: Millis): readonly NodeCopy[] {
    return [...this.#suspects].flatMap(([member, { address, since, until }]) =>
      until - since >= CONFIRM_MS && now - until < FORGET_MS ? { id: nodeNameOf(member), address } : [],
    );
  }
}
