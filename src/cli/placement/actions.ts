/** The actions of `placement …`: ask the leader for a placement, and watch until the cluster has followed it. */
import { setTimeout as wait } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import * as v from 'valibot';
import { type ClusterReport, statusesOf } from '../../health/report.ts';
import { type ParsedStatus, placementSchema } from '../../health/status.ts';
import { STATUS_TIMEOUT_MS } from '../../wire/defaults.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Placement } from '../../wire/names/zones.ts';
import { fetchClusterReport } from '../cluster/fetch-status.ts';
import { type ConnectionSettings, fetchResponseBody } from '../cluster/connection.ts';
import type { Output } from '../terminal/output.ts';
import { requireLeader } from '../transfer/transfer.ts';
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
  readonly replaceAfter?: string;
  readonly dryRun?: boolean;
}

const POLL_INTERVAL_MS = 100;
/** A replica that has just reconnected gets a vote only after this time (server/cluster/placement/steadiness.ts). */
const STEADY_MS = 10_000;
/** A leader hands over to a steady voter in a more preferred zone within about a second. */
const LEADER_WAIT_MS = 3_000;

const responseSchema = v.looseObject({
  placement: v.nullable(placementSchema),
  voters: v.optional(v.array(v.string()), []),
});

export async function showPlacement(context: PlacementContext): Promise<void> {
  const report = await fetchReport(context);
  const statuses = statusesOf(report.nodes).toSorted((one, other) => other.membersIndex - one.membersIndex);
  const status = leaderStatusOf(report) ?? statuses[0];
  if (status === undefined) throw new Error('a report has at least one status');
  if (report.leader === null) context.warn(`warning: no leader answers; this is what ${status.id} knows`);
  const lack = status.placement === null ? null : describeMismatch(status, status.placement);
  if (lack !== null) context.warn(`warning: ${lack}`);
  await printPlacement(context.out, { ...status, leader: report.leader });
}

export async function setPlacement(context: PlacementContext, flags: PlacementFlags): Promise<void> {
  const { voters, leader, replaceAfter, dryRun = false } = flags;
  const query = new URLSearchParams({ voters });
  if (leader !== undefined) query.set('leader', leader);
  if (replaceAfter !== undefined) query.set('replaceAfterMs', replaceAfter);
  if (dryRun) query.set('dryRun', '');
  const { response, before } = await requestPlacement(context, query);
  if (!dryRun) return await awaitPlacement(context, response.placement);
  const members = before.members.map((member) => ({
    ...member,
    role: response.voters.includes(member.id) ? 'voter' : 'replica',
  }));
  context.warn('dry run: nothing has changed');
  await printPlacement(context.out, { placement: response.placement, members, leader: null });
}

export async function clearPlacement(context: PlacementContext): Promise<void> {
  await requestPlacement(context, new URLSearchParams({ clear: '' }));
  await awaitPlacement(context, null);
}

async function fetchReport({ connection, timeoutMs }: PlacementContext): Promise<ClusterReport> {
  return await fetchClusterReport(connection, Math.min(timeoutMs, STATUS_TIMEOUT_MS));
}

function leaderStatusOf({ nodes, leader }: ClusterReport): ParsedStatus | undefined {
  return statusesOf(nodes).find(({ id }) => id === leader);
}

/** Sends the request to the leader. Repeats it until the timeout while the leader changes or a member is missing. */
async function requestPlacement(
  context: PlacementContext,
  query: URLSearchParams,
): Promise<{
  readonly response: v.InferOutput<typeof responseSchema>;
  readonly before: Pick<ParsedStatus, 'members'>;
}> {
  const { connection, timeoutMs } = context;
  const timeout = AbortSignal.timeout(timeoutMs);
  const path = `/v1/placement?${query.toString()}`;
  for (;;) {
    try {
      const report = await fetchReport(context);
      const { client } = requireLeader(report);
      const body = await fetchResponseBody(connection, client, path, AbortSignal.timeout(timeoutMs), 'POST');
      const members = leaderStatusOf(report)?.members ?? [];
      return { response: v.parse(responseSchema, JSON.parse(body)), before: { members } };
    } catch (cause) {
      const error = QuorateError.is(cause) ? cause : noResponseError(cause);
      if (timeout.aborted || !(error.retryable || error.code === 'CONFLICT' || error !== cause)) throw error;
    }
    await wait(POLL_INTERVAL_MS);
  }
}

function noResponseError(cause: unknown): QuorateError {
  const details = { hint: 'quorate placement shows whether the placement has changed' };
  return new QuorateError('UNAVAILABLE', 'the leader did not answer', { cause, outcome: 'unknown', details });
}

/** Waits until the voters match the committed placement and the leader has had time to move, and prints the result. */
async function awaitPlacement(context: PlacementContext, placement: Placement | null): Promise<void> {
  const timeout = AbortSignal.timeout(context.timeoutMs + STEADY_MS);
  let leaderTimeout: AbortSignal | null = null;
  for (;;) {
    const status = leaderStatusOf(await fetchReport(context));
    // A new leader may not know yet that the placement is committed, so another one does not end the wait.
    const lack = status === undefined ? 'no leader answers' : describeMismatch(status, placement);
    if (status !== undefined && lack === null) {
      const [preferred = status.zone] = placement?.leaderZones ?? [];
      leaderTimeout ??= AbortSignal.timeout(LEADER_WAIT_MS);
      if (status.zone === preferred || leaderTimeout.aborted) {
        if (status.zone !== preferred)
          context.warn(
            `${status.id} leads until a voter in zone ${preferred} has been free of trouble for a while`,
          );
        return await printPlacement(context.out, { ...status, leader: status.id });
      }
    } else if (timeout.aborted) {
      const hint =
        'the voters change by themselves once the replicas have caught up; quorate status shows their state';
      throw new QuorateError('TIMEOUT', `the change is stored, but ${lack}`, {
        outcome: 'applied',
        details: { hint },
      });
    }
    await wait(POLL_INTERVAL_MS);
  }
}

/** Returns how the members that this node knows differ from the placement, or null if they match it. */
function describeMismatch(status: ParsedStatus, placement: Placement | null): string | null {
  if (!isDeepStrictEqual(status.placement, placement)) return `${status.id} has another placement`;
  if (status.role === 'leader' && status.hasVote === false)
    return `${status.id} is still handing over the leadership`;
  const { members } = status;
  if (placement === null) {
    const waiting = members.find(({ role, linked }) => role === 'learner' && linked);
    return waiting === undefined ? null : `${waiting.id} has no vote yet`;
  }
  const voters = members.filter(({ role }) => role === 'voter');
  for (const { zone, count } of placement.voters) {
    const present = voters.filter((voter) => voter.zone === zone).length;
    if (present !== count) return `the number of voters in zone ${zone} is ${present}, not ${count}`;
  }
  const outside = voters.find((voter) => placement.voters.every(({ zone }) => zone !== voter.zone));
  return outside === undefined ? null : `${outside.id} still votes`;
}
