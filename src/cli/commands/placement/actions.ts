/**
 * The actions of `placement …`: ask the leader for a placement, and watch until the cluster has followed it.
 */
import { isDeepStrictEqual } from 'node:util';

import type { ArgumentsOf } from '../../../admin/client.ts';
import type { ResponseOf } from '../../../admin/routes.ts';
import type { MemberStatus, NodeStatus } from '../../../admin/status.ts';
import { systemClock } from '../../../base/system-clock.ts';
import { sleep } from '../../../base/wait.ts';
import { type ClusterReport, currentMembers, statusesOf } from '../../../health/report.ts';
import { STATUS_TIMEOUT_MS } from '../../../wire/defaults.ts';
import { errorWithHint } from '../../../wire/errors.ts';
import type { Placement } from '../../../wire/names/zones.ts';
import { clusterClient } from '../../cluster/cluster-client.ts';
import type { ConnectionSettings } from '../../cluster/connection.ts';
import { fetchClusterReport, withIndirectStatuses } from '../../cluster/fetch-status.ts';
import type { Output } from '../../terminal/output.ts';
import { printPlacement } from './print-placement.ts';

export interface PlacementContext {
  readonly connection: ConnectionSettings;
  readonly timeoutMs: number;
  readonly out: Output;
  warn(this: void, line: string): void;
}

export interface PlacementFlags {
  readonly voters: string;
  readonly leader?: string;
  readonly replaceAfter?: number;
  readonly dryRun?: boolean;
}

const POLL_INTERVAL_MS = 100;
/**
 * A replica that has just reconnected gets a vote only after this time
 * (server/cluster/placement/peer-stability.ts).
 */
const STABLE_MS = 10_000;
/** A leader hands over to a steady voter in a more preferred zone within about a second. */
const LEADER_WAIT_MS = 3_000;

export async function showPlacement(context: PlacementContext): Promise<void> {
  const report = await withIndirectStatuses(
    context.connection,
    await fetchReport(context),
    context.timeoutMs,
  );
  const statuses = statusesOf(report.nodes).toSorted((one, other) => other.membersIndex - one.membersIndex);
  const status = leaderStatusOf(report) ?? statuses[0];
  if (status === undefined) throw new Error('report contains no node status');
  if (report.leader === null) {
    context.warn(`warning: no leader is reachable; showing the local state of ${status.id}`);
  }
  const lack = status.placement === null ? null : describeMismatch(status, status.placement);
  if (lack !== null) context.warn(`warning: ${lack}`);
  await printPlacement(context.out, { ...status, leader: report.leader });
}

export async function setPlacement(context: PlacementContext, flags: PlacementFlags): Promise<void> {
  const { voters, leader, replaceAfter, dryRun = false } = flags;
  const response = await requestPlacement(context, { voters, leader, replaceAfterMs: replaceAfter, dryRun });
  if (!dryRun) return await awaitPlacement(context, response.placement);
  const members = currentMembers(await fetchReport(context)).map(
    (member): MemberStatus => ({
      ...member,
      role: response.voters?.includes(member.id) === true ? 'voter' : 'replica',
    }),
  );
  context.warn('dry run: no changes made');
  await printPlacement(context.out, { placement: response.placement, members, leader: null });
}

export async function clearPlacement(context: PlacementContext): Promise<void> {
  await requestPlacement(context, { clear: true });
  await awaitPlacement(context, null);
}

async function fetchReport({ connection, timeoutMs }: PlacementContext): Promise<ClusterReport> {
  return await fetchClusterReport(connection, Math.min(timeoutMs, STATUS_TIMEOUT_MS));
}

/** Returns the leader's status, or that of one of its followers if this machine cannot reach it. */
function leaderStatusOf({ nodes, leader, term }: ClusterReport): NodeStatus | undefined {
  const led = statusesOf(nodes).filter((status) => status.term === term && status.leader !== null);
  return (
    led.find(({ id }) => id === leader) ??
    led.toSorted((one, other) => other.membersIndex - one.membersIndex)[0]
  );
}

/** Repeats the request until the timeout while the leader changes or a member is missing. */
async function requestPlacement(
  context: PlacementContext,
  params: ArgumentsOf<'place'>,
): Promise<ResponseOf<'place'>> {
  return await clusterClient(context).call('place', params, { retryForMs: context.timeoutMs });
}

/**
 * Waits until the voters match the committed placement and the leader has had time to move, and prints the
 * result.
 */
async function awaitPlacement(context: PlacementContext, placement: Placement | null): Promise<void> {
  const timeout = AbortSignal.timeout(context.timeoutMs + STABLE_MS);
  let leaderTimeout: AbortSignal | null = null;
  using task = context.out.progress.start({ label: 'waiting for the placement' });
  for (;;) {
    // The change is stored, so a moment in which no node responds must not look like its failure.
    const status = await fetchReport(context).then(leaderStatusOf, () => undefined);
    // A new leader may not know yet that the placement is committed, so another one does not end the wait.
    const lack = status === undefined ? 'no leader is reachable' : describeMismatch(status, placement);
    task.detail = lack ?? 'moving the leader';
    if (status !== undefined && lack === null) {
      const zone =
        status.role === 'leader' ? status.zone : status.members.find(({ id }) => id === status.leader)?.zone;
      const [preferred = zone] = placement?.leaderZones ?? [];
      leaderTimeout ??= AbortSignal.timeout(LEADER_WAIT_MS);
      if (zone === preferred || leaderTimeout.aborted) {
        if (zone !== preferred) {
          context.warn(`${status.leader} remains leader until a voter in zone ${preferred} is stable`);
        }
        return await printPlacement(context.out, status);
      }
    } else if (timeout.aborted) {
      const hint =
        'replicas are promoted automatically once they catch up; check progress with quorate status';
      throw errorWithHint('TIMEOUT', `the change is committed, but ${lack}`, hint, { outcome: 'applied' });
    }
    await sleep(systemClock, POLL_INTERVAL_MS);
  }
}

/** Returns how the members that this node knows differ from the placement, or null if they match it. */
function describeMismatch(status: NodeStatus, placement: Placement | null): string | null {
  if (!isDeepStrictEqual(status.placement, placement)) return `${status.id} has a different placement policy`;
  if (status.role === 'leader' && !status.hasVote) return `${status.id} is still transferring leadership`;
  const { members } = status;
  if (placement === null) {
    const waiting = members.find(({ role, linked }) => role === 'learner' && linked);
    return waiting === undefined ? null : `${waiting.id} is not a voter yet`;
  }
  const voters = members.filter(({ role }) => role === 'voter');
  for (const { zone, count } of placement.voters) {
    const present = voters.filter((voter) => voter.zone === zone).length;
    if (present !== count) return `the number of voters in zone ${zone} is ${present}, not ${count}`;
  }
  const outside = voters.find((voter) => placement.voters.every(({ zone }) => zone !== voter.zone));
  return outside === undefined ? null : `${outside.id} is still a voter`;
}
