/**
 * The checks of a run with zones that need its nodes: the ages that they report, and where votes and leader
 * end up.
 */
import type { Membership } from '../../../../src/raft/contract/membership.ts';
import { awaitsPromotion } from '../../../../src/wire/names/registrations.ts';
import { formatZoneCounts } from '../../../../src/wire/names/zones.ts';
import { InvariantViolation, type Observation } from '../../invariants/model/invariant.ts';
import { countVoters } from '../../invariants/service/voter-placement-invariant.ts';
import type { Kernel } from '../../kernel/kernel.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { CommittedArchive } from './committed-archive.ts';

/**
 * A replica must have been connected for 10 s. Without a placement, learners are promoted one after another.
 */
const VOTERS_WITHIN_MS = 30_000;
/** A voter that has often failed waits up to ten minutes for the leadership. */
const LEADER_WITHIN_MS = 630_000;
const POLL_MS = 1_000;

/** Returns the age of each node's state as the response to a bounded read, for which it must hold as well. */
export function stalenessObservations(nodes: readonly SimulatedNode[]): readonly Observation[] {
  return nodes.flatMap(({ member, running }): Observation[] => {
    if (running?.runtime?.raft.membership.placement === undefined) return [];
    const { appliedIndex: applied, stalenessMs: ageMs } = running.status();
    return ageMs === null ? [] : [{ type: 'answered', node: member, applied, ageMs }];
  });
}

/**
 * Runs a healed cluster until its voters match the placement and its leader is in the first zone, or until
 * `isRequired` returns false. @throws InvariantViolation
 */
export async function awaitPlacement(
  { kernel, nodes }: { readonly kernel: Kernel; readonly nodes: readonly SimulatedNode[] },
  archive: CommittedArchive,
  isRequired: () => boolean,
): Promise<void> {
  const zones = new Map(nodes.map(({ id, settings }) => [id, settings.zone ?? '']));
  for (const sinceMs = kernel.now(); isRequired(); await kernel.run(kernel.now() + POLL_MS)) {
    const { membership } = archive;
    if (membership === null) return;
    const voters = findWrongVoters(membership, zones);
    const leader = findWrongLeader(membership, nodes);
    if (voters === null && leader === null) return;
    if (kernel.now() - sinceMs >= (voters === null ? LEADER_WITHIN_MS : VOTERS_WITHIN_MS)) {
      throw new InvariantViolation(
        // Guarantees: MEMBER-9
        'a healed cluster follows its placement',
        null,
        kernel.now(),
        `${voters ?? leader}`,
      );
    }
  }
}

function findWrongVoters(membership: Membership, zones: ReadonlyMap<string, string>): string | null {
  const { voters, outgoing, placement } = membership;
  const learners = membership.learners.filter((id) => !awaitsPromotion(membership, id));
  if (outgoing.length > 0) return 'the membership is still joint';
  if (placement === undefined) return learners.length === 0 ? null : `${learners.join(', ')} have no vote`;
  const present = countVoters(voters, zones);
  const wanted = formatZoneCounts(placement.voters);
  return present === wanted ? null : `the voters are ${present}, not ${wanted}`;
}

function findWrongLeader({ voters, placement }: Membership, nodes: readonly SimulatedNode[]): string | null {
  const leader = nodes.find(({ isLeader, member }) => isLeader && voters.includes(member));
  if (leader === undefined) return 'no voter leads';
  const [first = leader.settings.zone] = placement?.leaderZones ?? [];
  return leader.settings.zone === first ? null : `${leader.id} leads, and not a voter of zone ${first}`;
}
