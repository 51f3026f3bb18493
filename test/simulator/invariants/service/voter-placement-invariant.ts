/**
 * Invariant: under a placement, the leader never removes a node by itself, and a change of voters either
 * keeps the number in each zone or gives every zone exactly the number of the placement.
 *
 *   placement   voters before   voters after
 *   a=2,b=1     a1 a2 b1        a1 a3 b1        allowed: a spare of the same zone
 *   a=2,b=1     a1 a2 b1        a1 a2 a3        <- broken: a vote has moved to another zone
 *   b=3         a1 a2 a3        b1 b2           <- broken: a switchover with two of three
 */
import type { MemberId, Membership } from '../../../../src/raft/index.ts';
import { nodeNameOf } from '../../../../src/wire/names/member-id.ts';
import { formatZoneCounts } from '../../../../src/wire/names/zones.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';

export interface VoterPlacementOptions {
  /** The zone of each node, by its name. */
  readonly zones: ReadonlyMap<string, string>;
  /** Whether the run has an operator that removes members. */
  readonly hasRemovals: boolean;
}

export class VoterPlacementInvariant implements Invariant {
  // Guarantees: MEMBER-7
  readonly name = 'each zone keeps its voters';
  readonly eventTypes = ['applied'] as const;
  readonly #options: VoterPlacementOptions;
  #last: { readonly index: number; readonly membership: Membership } | null = null;

  constructor(options: VoterPlacementOptions) {
    this.#options = options;
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type !== 'applied') return;
    const { entry, node } = observation;
    if (entry.kind !== 'membership' || entry.index <= (this.#last?.index ?? 0)) return;
    const problem = this.#last === null ? null : this.#findProblem(this.#last.membership, entry.membership);
    this.#last = entry;
    if (problem !== null) {
      throw new InvariantViolation(this.name, node, nowMs, `entry ${entry.index} ${problem}`);
    }
  }

  #findProblem(before: Membership, after: Membership): string | null {
    if (before.placement === undefined) return null;
    const names = [...after.voters, ...after.learners].map(nodeNameOf);
    const remains = (id: MemberId): boolean => names.includes(nodeNameOf(id));
    const removed = [...before.voters, ...before.learners].find((id) => !remains(id));
    if (removed !== undefined && !this.#options.hasRemovals) return `removes ${removed}`;
    const { zones } = this.#options;
    const former = countVoters(before.voters.filter(remains), zones);
    const present = countVoters(after.voters, zones);
    const wanted = formatZoneCounts(before.placement.voters);
    return present === former || present === wanted
      ? null
      : `changes the voters from ${former} to ${present}, but the placement policy is ${wanted}`;
  }
}

/** Returns the number of voters in each zone, as `a=2,b=1`. */
export function countVoters(voters: readonly MemberId[], zones: ReadonlyMap<string, string>): string {
  const ofVoters = voters.map((id) => zones.get(nodeNameOf(id)) ?? '').toSorted();
  return formatZoneCounts(
    [...new Set(ofVoters)].map((zone) => ({ zone, count: ofVoters.filter((each) => each === zone).length })),
  );
}
