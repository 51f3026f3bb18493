import type { EffectiveMembership } from '../../../raft/contract/io.ts';
import type { LogIndex, MemberId } from '../../../raft/contract/types.ts';
import { membersOf } from '../../../raft/members/quorum.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { Topology } from '../../../wire/messages/client-protocol.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import type { NodeIdentity } from '../../contract/loop-types.ts';

/** The members of the cluster and their client addresses, as far as this node knows them. */
export class MemberDirectory {
  /** The health of this node's disk, as reported to clients. */
  isDiskDegraded = false;
  readonly #view: LeaderView;
  /**
   * The members of the newest committed membership. Right after a start, the list comes from the log and may
   * be uncommitted. `#index` is then 0, so that clients prefer any other member list that they know.
   */
  #members: readonly MemberId[];
  #index: LogIndex;
  #hasSelf: boolean;
  readonly #addresses = new Map<MemberId, string>();

  constructor(view: LeaderView, { self, client }: NodeIdentity, raft: Pick<Raft, 'status'>) {
    const { membership, membershipIndex, commitIndex } = raft.status();
    this.#view = view;
    this.#members = membersOf(membership);
    this.#index = commitIndex < membershipIndex ? 0 : membershipIndex;
    this.#hasSelf = this.#members.includes(self);
    this.#addresses.set(self, client);
  }

  /**
   * True if this node is a member according to its own log. False on a node that was removed, and on a node
   * that has just joined and has not fetched its data yet.
   */
  get hasSelf(): boolean {
    return this.#hasSelf;
  }

  /**
   * Applies a change of membership. Returns true if the committed members have changed and clients must be
   * told.
   */
  applyMembership({ membership, index, isCommitted }: EffectiveMembership): boolean {
    const members = membersOf(membership);
    this.#hasSelf = members.includes(this.#view.self);
    // Clients are told only of committed changes: an uncommitted one may be overwritten, and its index
    // reused.
    if (!isCommitted || (index === this.#index && members.join() === this.#members.join())) return false;
    this.#index = index;
    this.#members = members;
    return true;
  }

  /** Stores the client address of a member. Returns true if the address has changed. */
  setAddress(id: MemberId, client: string): boolean {
    if (this.#addresses.get(id) === client) return false;
    this.#addresses.set(id, client);
    return true;
  }

  /**
   * Returns the client address for each node name. Two members can have the same name while a node that lost
   * its data directory rejoins under a new member id. In that case, the member whose address is known takes
   * precedence.
   */
  #addressesByName(): ReadonlyMap<string, string> {
    const found = new Map<string, string>();
    for (const id of this.#members) {
      const client = this.#addresses.get(id) ?? '';
      if (client !== '' || !found.has(nodeNameOf(id))) found.set(nodeNameOf(id), client);
    }
    return found;
  }

  topology(): Topology {
    const { leader } = this.#view;
    return {
      term: this.#view.term,
      leader: leader === null ? null : nodeNameOf(leader),
      membersIndex: this.#index,
      members: [...this.#addressesByName()].map(([id, client]) => ({ id, client })),
      isDiskDegraded: this.isDiskDegraded,
    };
  }
}
