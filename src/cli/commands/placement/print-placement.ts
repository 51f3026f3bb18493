/** Prints a placement with one row for each zone. */

import type { MemberStatus } from '../../../admin/status.ts';
import {
  formatPlacement,
  LAST_ZONE_LOSS_MESSAGE,
  type Placement,
  ZONE_LOSS_MESSAGES,
  zoneLosses,
} from '../../../wire/names/zones.ts';
import type { Output } from '../../terminal/output.ts';

export interface PlacementView {
  readonly placement: Placement | null;
  readonly members: readonly Pick<MemberStatus, 'id' | 'zone' | 'role'>[];
  /** null if there is no leader, or if it is not known who will lead. */
  readonly leader: string | null;
}

/**
 * JSON is one object. Raw output has a line for each zone: its name, voters, replicas and share of the votes.
 */
export async function printPlacement(
  out: Output,
  { placement, members, leader }: PlacementView,
): Promise<void> {
  const withVotes = members.map(({ id, zone, role }) => ({ id, zone, isVoter: role === 'voter' }));
  const namesIn = (zone: string | null, votes: 'voters' | 'others'): readonly string[] =>
    withVotes.flatMap((member) =>
      member.zone === zone && member.isVoter === (votes === 'voters') ? member.id : [],
    );
  const unzoned = members.some(({ zone }) => zone === null) ? [{ zone: null, share: null }] : [];
  const zones = [...zoneLosses(withVotes), ...unzoned].map(({ zone, share }) => ({
    zone,
    voters: namesIn(zone, 'voters'),
    replicas: namesIn(zone, 'others'),
    share,
  }));
  if (out.format === 'json') {
    return await out.printOne({ json: { placement, leader, zones }, raw: '', cells: [] });
  }
  if (out.format === 'table') {
    const summary =
      placement === null
        ? 'no placement policy: every member votes'
        : `placement ${formatPlacement(placement)}`;
    await out.printOne({ json: null, raw: '', cells: [summary] });
  }
  await out.printMany(
    ['ZONE', 'VOTERS', 'REPLICAS', 'IF THE ZONE IS LOST'],
    zones.map(({ zone, voters, replicas, share }) => ({
      json: null,
      raw: [zone ?? '', voters.join(), replicas.join(), share ?? ''].join('\t'),
      cells: [
        zone ?? '-',
        voters.map((id) => (id === leader ? `${id} (leader)` : id)).join(', ') || '-',
        replicas.join(', ') || '-',
        share === null ? '-' : zones.length === 1 ? LAST_ZONE_LOSS_MESSAGE : ZONE_LOSS_MESSAGES[share],
      ],
    })),
    Number.POSITIVE_INFINITY,
  );
}
