/**
 * Zones, and what follows from the number of voters in each. Pure functions for nodes, commands and the
 * console.
 */
import type { Membership, Placement, ZoneCount } from '../../raft/contract/membership.ts';
import type { MemberId } from '../../raft/contract/types.ts';

export type { Placement };

/** The time after which a replica takes the vote of a silent voter, unless the placement says otherwise. */
export const DEFAULT_REPLACE_AFTER_MS = 30_000;
/** Silence of less than a second is normal under packet loss. */
export const REPLACE_AFTER_RANGE_MS = { min: 1_000, max: 24 * 3_600_000 } as const;

/**
 * The share of the voters that one zone has. Every acknowledged write is on a majority of the voters, so:
 *
 *   share      an acknowledged write is     if the zone is lost
 *   minority   always outside of it, too    the cluster continues
 *   half       always outside of it, too    the cluster stops; a recovery loses nothing
 *   majority   perhaps only in it           the cluster stops; a recovery may lose writes
 */
export type VoterShare = 'minority' | 'half' | 'majority';

export interface ZoneLoss extends ZoneCount {
  readonly share: VoterShare;
}

/** What the loss of a zone means, as a clause for tables and messages. */
export const ZONE_LOSS_MESSAGES: Readonly<Record<VoterShare, string>> = {
  minority: 'the cluster stays available; no data loss',
  half: 'quorum loss; quorate recover preserves all writes',
  majority: 'quorum loss; quorate recover may lose recent writes',
};

/** What the loss of the only zone means. */
export const LAST_ZONE_LOSS_MESSAGE = 'all nodes are lost; restore from a backup';

export function voterShare(count: number, total: number): VoterShare {
  if (2 * count === total) return 'half';
  return 2 * count < total ? 'minority' : 'majority';
}

/** Returns the number of voters and the share of each zone that has a member, sorted by zone. */
export function zoneLosses(
  members: readonly { readonly zone: string | null; readonly isVoter: boolean }[],
): readonly ZoneLoss[] {
  const voters = members.filter(({ isVoter }) => isVoter);
  const zones = new Set(members.flatMap(({ zone }) => zone ?? []));
  return [...zones].toSorted().map((zone) => {
    const count = voters.filter((voter) => voter.zone === zone).length;
    return { zone, count, share: voterShare(count, voters.length) };
  });
}

/** Formats the numbers of voters as `--voters` takes them: `a=2,b=2,c=1`. */
export function formatZoneCounts(counts: readonly ZoneCount[]): string {
  return counts.map(({ zone, count }) => `${zone}=${count}`).join();
}

/** Returns the zone that the roster has for a member; null if it has none. */
export function zoneOf({ roster }: Pick<Membership, 'roster'>, id: MemberId): string | null {
  return roster?.find((record) => record.id === id)?.zone ?? null;
}

/**
 * Returns the place of the member's zone among the leader's zones, from 0. All other zones share the place
 * after them.
 */
export function leaderRankOf(membership: Pick<Membership, 'roster' | 'placement'>, id: MemberId): number {
  const zones = membership.placement?.leaderZones ?? [];
  const rank = zones.findIndex((zone) => zone === zoneOf(membership, id));
  return rank === -1 ? zones.length : rank;
}

/** Formats a placement as the flags of `quorate placement set`. */
export function formatPlacement({ voters, leaderZones, replaceAfterMs }: Placement): string {
  const leader = leaderZones.length === 0 ? '' : ` --leader ${leaderZones.join()}`;
  return `--voters ${formatZoneCounts(voters)}${leader} --replace-after ${replaceAfterMs / 1_000}s`;
}
