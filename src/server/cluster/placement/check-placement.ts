/** Parses the placement that an operator asks for, and checks it against the members. Pure functions. */
import type { Placement, ZoneCount } from '../../../raft/contract/membership.ts';
import { errorWithHint, invalidArgumentError } from '../../../wire/errors.ts';
import { DEFAULT_REPLACE_AFTER_MS } from '../../../wire/names/zones.ts';
import { isName, MAX_MEMBERS } from '../../config/setting-kinds.ts';
import { chooseVoters, type VoterCandidate } from './choose-voters.ts';

/**
 * The parts of a placement with its lists as text: `a=2,b=2,c=1` and `a,b`. A part that is null gets its
 * default.
 */
export interface PlacementText {
  readonly voters: string;
  readonly leader: string | null;
  readonly replaceAfterMs: number | null;
}

export interface PlacedMember {
  /** The node's name. */
  readonly id: string;
  readonly zone: string | null;
  readonly isVoter: boolean;
  readonly isConnected: boolean;
}

/** Throws INVALID_ARGUMENT if a part is malformed, or if the parts contradict each other. */
export function parsePlacement(text: PlacementText): Placement {
  const voters = splitList(text.voters).map(parseZoneCount);
  const zones = voters.map(({ zone }) => zone);
  const leaderZones = text.leader === null ? [] : splitList(text.leader);
  const repeated = [zones, leaderZones].flatMap((list) => list.filter((zone, at) => list.indexOf(zone) < at));
  if (repeated.length > 0) throw invalidArgumentError(`zone "${repeated[0]}" is listed twice`);
  const voteless = leaderZones.find((zone) => !zones.includes(zone));
  if (voteless !== undefined) {
    throw invalidArgumentError(
      `the leader cannot be in zone "${voteless}", which has no voters; choose one of ${zones.join(', ')}`,
    );
  }
  return {
    voters: voters.toSorted((a, b) => (a.zone < b.zone ? -1 : 1)),
    leaderZones,
    replaceAfterMs: text.replaceAfterMs ?? DEFAULT_REPLACE_AFTER_MS,
  };
}

function splitList(text: string): readonly string[] {
  return text.split(',').map((part) => part.trim());
}

function parseZoneCount(text: string): ZoneCount {
  const [, zone, digits] = /^(.*)=(\d+)$/u.exec(text) ?? [];
  if (!isName(zone)) {
    throw invalidArgumentError(`"${text}" is not in ZONE=NUMBER format; expected a list such as a=2,b=2,c=1`);
  }
  const count = Number(digits);
  if (count >= 1 && count <= MAX_MEMBERS) return { zone, count };
  throw invalidArgumentError(
    `"${text}": a zone must have 1 to ${MAX_MEMBERS} voters; omit zones that have only replicas`,
  );
}

/**
 * Returns the voters that the placement gives once the connected replicas have caught up. Throws
 * INVALID_ARGUMENT if a zone has too few members, and UNAVAILABLE if too few are connected: the placement
 * would then wait, and move the votes at a moment that no operator has chosen.
 */
export function checkPlacement(
  placement: Placement,
  members: readonly PlacedMember[],
  leader: string | null,
): readonly string[] {
  for (const { zone, count } of placement.voters) {
    const present = members.filter((member) => member.zone === zone).length;
    if (present >= count) continue;
    const problem =
      present === 0
        ? `zone "${zone}" has no members`
        : `zone "${zone}" has too few members for ${count} voters`;
    const hint = "set a node's zone with quorate start --zone, or add a node with quorate member add ID";
    throw invalidArgumentError(`${problem} (${describeZones(members)})`, hint);
  }
  const choice = chooseVoters(
    placement,
    members.flatMap((member) => candidateOf(member, leader) ?? []),
  );
  if (choice.type === 'chosen') return choice.voters;
  const [problem, concerned] =
    choice.type === 'unfilled'
      ? [
          `zone "${choice.zone}" has too few available members`,
          members.filter(({ zone }) => zone === choice.zone),
        ]
      : ['the new voters would have no quorum', members.filter(({ id }) => choice.voters.includes(id))];
  const missing = concerned.flatMap(({ id, isConnected }) => (isConnected ? [] : id)).join(', ');
  const message = `${problem}: the leader is not connected to ${missing}`;
  throw errorWithHint('UNAVAILABLE', message, 'start these nodes, or request fewer voters in their zone', {
    outcome: 'not-applied',
  });
}

function candidateOf(member: PlacedMember, leader: string | null): VoterCandidate<string> | null {
  if (member.id === leader) return { ...member, rank: 'leader' };
  if (member.isVoter) return { ...member, rank: member.isConnected ? 'voter' : 'disconnected voter' };
  return member.isConnected ? { ...member, rank: 'ready replica' } : null;
}

/** Throws INVALID_ARGUMENT if the node's zone would have fewer members than voters without it. */
export function checkRemoval(name: string, placement: Placement, members: readonly PlacedMember[]): void {
  const own = members.find(({ id }) => id === name)?.zone;
  const { zone, count = 0 } = placement.voters.find((each) => each.zone === own) ?? {};
  if (members.filter((member) => member.zone === zone && member.id !== name).length >= count) return;
  const message = `without ${name}, zone "${zone}" would have too few members for the placement policy ${zone}=${count}`;
  const hint = 'first add another node to that zone, or lower its voter count with quorate placement set';
  throw invalidArgumentError(message, hint);
}

/** Returns a text such as `a: n1, n2; no zone: n3`. */
function describeZones(members: readonly PlacedMember[]): string {
  const namesIn = (zone: string | null): string =>
    members.flatMap((member) => (member.zone === zone ? member.id : [])).join(', ');
  const zones = new Set(members.map(({ zone }) => zone));
  return [...zones].map((zone) => `${zone ?? 'no zone'}: ${namesIn(zone)}`).join('; ');
}
