/** Says for each zone what its loss would mean now, and finds zones that are lost or isolated. */

import { isConnectedTo, type MemberStatus } from '../admin/status.ts';
import { formatDuration } from '../base/format.ts';
import {
  formatZoneCounts,
  LAST_ZONE_LOSS_MESSAGE,
  type VoterShare,
  voterShare,
  ZONE_LOSS_MESSAGES,
} from '../wire/names/zones.ts';
import type { Finding } from './finding-causes.ts';
import { type HealthCheckInput, type RespondingNode, replicatingVoters } from './health-check-input.ts';
import { currentMembers, currentPlacement, type NodeReport, statusesOf } from './report.ts';
import { probePeerCommand, startNodeCommand } from './suggested-commands.ts';
import { threshold } from './thresholds.ts';

/** How many members of one role a zone has, and how many of them work with the rest of the cluster. */
export interface HealthyCount {
  readonly working: number;
  readonly all: number;
}

export interface ZoneHealth {
  readonly zone: string;
  readonly nodes: readonly string[];
  /**
   * `down`: none of its nodes runs, as far as the statuses show. `isolated`: they run, but reach no other
   * zone.
   */
  readonly state: 'up' | 'down' | 'isolated';
  readonly voters: HealthyCount;
  readonly replicas: HealthyCount;
  /**
   * The share of all voters that would be missing without this zone, counting those that are missing already.
   */
  readonly missingShare: VoterShare;
  /** What happens without this zone, as a clause. */
  readonly ifLost: string;
  /**
   * How busy the nodes of the other zones would be with the present load of all nodes, where 1 is a whole
   * core; null if that is unknown, or if none would be left. It is an upper bound, since every node applies
   * all writes already.
   */
  readonly utilizationIfLost: number | null;
}

/** Returns the zones of the members, sorted by name; none if no member has a zone. */
export function describeZones(facts: HealthCheckInput): readonly ZoneHealth[] {
  const members = currentMembers(facts.report);
  const zones = new Set(members.flatMap(({ zone }) => zone ?? []));
  return [...zones].toSorted().map((zone) => describeZone(facts, zone, members));
}

function describeZone(facts: HealthCheckInput, zone: string, members: readonly MemberStatus[]): ZoneHealth {
  const own = members.filter((member) => member.zone === zone);
  const nodes = own.map(({ id }) => id);
  const isOutside = ({ id }: { readonly id: string }): boolean => !nodes.includes(id);
  const working = workingMembers(facts);
  const count = (role: string): HealthyCount => {
    const ids = own.filter((member) => member.role === role).map(({ id }) => id);
    return { working: ids.filter((id) => working.includes(id)).length, all: ids.length };
  };
  const votersLeft = countConnected(replicatingVoters(facts).filter(isOutside), facts.leader);
  const missingShare = voterShare(facts.size - votersLeft, facts.size);
  const survivors = facts.responding.filter(isOutside);
  return {
    zone,
    nodes,
    state: stateOfZone(facts, nodes),
    voters: count('voter'),
    replicas: count('replica'),
    missingShare,
    // Without a leader the age of a state grows although nothing is written, so it is left out.
    ifLost: runningMembers(facts).some(isOutside)
      ? describeLoss(missingShare, facts.leader === null ? [] : survivors)
      : LAST_ZONE_LOSS_MESSAGE,
    utilizationIfLost: spreadLoad(
      facts.responding,
      survivors.filter(({ id }) => working.includes(id)),
    ),
  };
}

/**
 * Returns how many of these voters could decide together. Without a leader, they may be on two sides of a
 * partition.
 */
function countConnected(voters: readonly NodeReport[], leader: string | null): number {
  const statuses = statusesOf(voters);
  if (leader !== null || statuses.length === 0) return voters.length;
  return Math.max(...statuses.map((status) => voters.filter(({ id }) => isConnectedTo(status, id)).length));
}

/** Returns the voters and replicas that respond, or to which a node that responds is connected. */
function runningMembers({ responding, unreachable }: HealthCheckInput): readonly { readonly id: string }[] {
  return [...responding, ...unreachable.filter(({ linkedBy }) => linkedBy.length > 0)];
}

function workingMembers(facts: HealthCheckInput): readonly string[] {
  const isServing = (id: string): boolean => {
    const status = facts.responding.find((node) => node.id === id)?.status;
    return (
      status === undefined ||
      (status.phase === 'serving' &&
        !status.isCatchingUp &&
        (facts.leader ?? status.leader) === status.leader)
    );
  };
  const replicas = runningMembers(facts).filter(({ id }) => facts.replicas.includes(id) && isServing(id));
  return [...replicatingVoters(facts), ...replicas].map(({ id }) => id);
}

function stateOfZone(facts: HealthCheckInput, nodes: readonly string[]): ZoneHealth['state'] {
  const running = runningMembers(facts).map(({ id }) => id);
  const inside = running.filter((id) => nodes.includes(id));
  if (inside.length === 0) return 'down';
  // A node that starts or has lost its data is not expected to be connected.
  const reports = facts.responding.filter(({ status }) => status.phase === 'serving');
  const notServing = facts.responding.filter((node) => !reports.includes(node)).map(({ id }) => id);
  const outside = running.filter((id) => !nodes.includes(id) && !notServing.includes(id));
  const isConnected = reports.some(({ id, status }) =>
    (nodes.includes(id) ? outside : inside).some((other) => isConnectedTo(status, other)),
  );
  const hasEvidence = outside.length > 0 && reports.some(({ id }) => nodes.includes(id));
  // Of two sides that do not reach each other, the one with the leader is the cluster.
  return isConnected || !hasEvidence || nodes.includes(facts.leader ?? '') ? 'up' : 'isolated';
}

/** Adds the age of the newest state among `survivors`, which is the RPO, if a recovery may lose writes. */
function describeLoss(share: VoterShare, survivors: readonly RespondingNode[]): string {
  const agesMs = survivors.flatMap(({ status }) => status.stalenessMs ?? []);
  return share === 'majority' && agesMs.length > 0
    ? `${ZONE_LOSS_MESSAGES[share]} (up to ${formatDuration(Math.min(...agesMs))})`
    : ZONE_LOSS_MESSAGES[share];
}

function spreadLoad(all: readonly RespondingNode[], left: readonly RespondingNode[]): number | null {
  const shares = all.flatMap(({ status }) => status.utilization ?? []);
  if (left.length === 0 || shares.length === 0) return null;
  // A node that has just started has no figure yet, and counts as an average one.
  const mean = shares.reduce((sum, share) => sum + share, 0) / shares.length;
  return (mean * all.length) / left.length;
}

export function formatHealthyCount({ working, all }: HealthyCount): string {
  return working === all ? String(all) : `${working} of ${all}`;
}

/** Says whether the other zones could carry the present load; `-` if that is unknown. */
export function formatFailoverLoad({ utilizationIfLost: share }: ZoneHealth): string {
  if (share === null) return '-';
  return `${share > threshold('utilization') ? 'overload risk' : 'ok'} (${formatShare(share)} busy)`;
}

function formatShare(share: number): string {
  return `${Math.ceil(100 * share)}%`;
}

export function checkZones(facts: HealthCheckInput): readonly Finding[] {
  const zones = describeZones(facts);
  return [
    ...zones.flatMap((zone) => checkZoneState(facts, zone)),
    ...checkVotersMatchPlacement(facts, zones),
    ...checkLeaderZone(facts, zones),
    ...[...checkSpareCapacity(zones), ...checkBusyNodes(facts)].slice(0, 1),
  ];
}

function checkZoneState(facts: HealthCheckInput, { zone, nodes, state }: ZoneHealth): readonly Finding[] {
  const [first = ''] = nodes;
  if (state === 'isolated') {
    const other = runningMembers(facts).find(({ id }) => !nodes.includes(id))?.id ?? first;
    const what = `zone ${zone} is isolated: no node in another zone is connected to ${nodes.join(', ')}`;
    return [{ cause: 'zone-isolated', nodes, what, command: probePeerCommand(facts, first, other) }];
  }
  // The finding about a single node says it all.
  if (state === 'up' || nodes.length === 1) return [];
  const what = `zone ${zone} is down or unreachable: none of ${nodes.join(', ')} is responding or connected. Restart them, or fix the network`;
  return [{ cause: 'zone-down', nodes, what, command: startNodeCommand(facts, nodes) }];
}

function checkVotersMatchPlacement(
  facts: HealthCheckInput,
  zones: readonly ZoneHealth[],
): readonly Finding[] {
  const placement = currentPlacement(facts.report);
  if (placement === null || facts.leader === null) return [];
  const counts = zones.flatMap(({ zone, voters }) => (voters.all === 0 ? [] : { zone, count: voters.all }));
  const wanted = formatZoneCounts(placement.voters);
  const actual = formatZoneCounts(counts);
  const wantedSize = placement.voters.reduce((sum, { count }) => sum + count, 0);
  if (wanted === actual && wantedSize === facts.size) return [];
  const what = `the placement policy requires voters ${wanted}, but the cluster has ${facts.size} (${actual}): waiting for enough connected, caught-up members in each zone`;
  return [{ cause: 'placement-pending', nodes: [], what, command: 'quorate placement' }];
}

function checkLeaderZone(
  { report, leader }: HealthCheckInput,
  zones: readonly ZoneHealth[],
): readonly Finding[] {
  const preferred = currentPlacement(report)
    ?.leaderZones.map((name) => zones.find(({ zone }) => zone === name))
    .find((zone) => (zone?.voters.working ?? 0) > 0);
  if (leader === null || preferred === undefined || preferred.nodes.includes(leader)) return [];
  const what = `leader ${leader} is outside the preferred zone ${preferred.zone}: leadership will transfer automatically once a voter there is stable`;
  return [{ cause: 'leader-misplaced', nodes: [], what, command: 'quorate placement' }];
}

function checkSpareCapacity(zones: readonly ZoneHealth[]): readonly Finding[] {
  const [worst] = zones
    .flatMap(({ zone, state, utilizationIfLost: share }) =>
      share === null || state !== 'up' ? [] : { zone, share },
    )
    .toSorted((a, b) => b.share - a.share);
  if (worst === undefined || worst.share <= threshold('utilization')) return [];
  const what = `losing zone ${worst.zone} may overload the remaining nodes: utilization would reach up to ${formatShare(worst.share)}`;
  return [{ cause: 'capacity-low', nodes: [], what, command: 'quorate drill --help' }];
}

function checkBusyNodes({ responding }: HealthCheckInput): readonly Finding[] {
  const nodes = responding.flatMap(({ id, status }) =>
    (status.utilization ?? 0) > threshold('saturatedUtilization') ? id : [],
  );
  const share = spreadLoad(responding, responding.slice(1)) ?? 0;
  if (nodes.length === 0 && share <= threshold('utilization')) return [];
  const what =
    nodes.length > 0
      ? `the event loop on ${nodes.join(', ')} is saturated, so requests are delayed`
      : `losing a node may overload the remaining nodes: utilization would reach up to ${formatShare(share)}`;
  const command = nodes.length > 0 ? 'quorate member add --help' : 'quorate drill --help';
  return [{ cause: 'capacity-low', nodes, what, command }];
}
