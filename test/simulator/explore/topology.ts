import type { MemberId, Membership } from '../../../src/raft/index.ts';
import { type ExplorationBounds, memberIdsOf } from './bounds.ts';

/**
 * The nodes of an exploration, their roles and their connections, with the defaults of `ExplorationBounds`
 * applied.
 */
export class Topology {
  readonly ids: readonly MemberId[];
  readonly initialMembership: Membership;
  readonly candidates: readonly MemberId[];
  readonly targets: readonly (readonly MemberId[])[];
  /**
   * The nodes that symmetry reduction may rename. Empty if the bounds name any node, because names then
   * matter.
   */
  readonly interchangeable: readonly MemberId[];
  readonly #groups: readonly (readonly MemberId[])[];

  constructor({ nodes, voters, candidates, targets, partition, setup }: ExplorationBounds) {
    const all = 'ABCD'.slice(0, nodes);
    this.ids = memberIdsOf(all);
    const voterIds = memberIdsOf(voters ?? all);
    const learners = this.ids.filter((id) => !voterIds.includes(id));
    this.initialMembership = { voters: voterIds, outgoing: [], learners };
    this.candidates = memberIdsOf(candidates ?? all);
    this.targets = (targets ?? []).map(memberIdsOf);
    this.#groups = (partition ?? [all]).map(memberIdsOf);
    const namesNodes = [voters, candidates, targets, partition, setup].some((each) => each !== undefined);
    this.interchangeable = namesNodes ? [] : this.ids;
  }

  connects(from: MemberId, to: MemberId): boolean {
    return this.#groups.some((group) => group.includes(from) && group.includes(to));
  }
}
