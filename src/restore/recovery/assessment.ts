/**
 * Evaluates the node reports: which cluster they belong to, whose log is the newest, and whether it is
 * complete.
 */

import type { LogSummary, SurvivorReport, SurvivorState } from '../../admin/survivor-report.ts';
import type { LogPosition } from '../../raft/contract/types.ts';
import type { LossEstimate } from '../../server/recovery/steps.ts';
import { errorWithHint } from '../../wire/errors.ts';
import type { RecoveryOrigin } from '../../wire/messages/peer-protocol.ts';
import { asMemberId, nodeNameOf } from '../../wire/names/member-id.ts';

/** The report of a node, with the client address at which it responds. */
export interface NodeResponse extends SurvivorReport {
  readonly client: string;
}

export interface SurvivorWithLog extends NodeResponse {
  readonly state: Extract<SurvivorState, { log: LogSummary }>;
}

/** What the command knows of the nodes that take no part in the recovery. */
export interface NonParticipants {
  /** The responses of the nodes that `--without` names. */
  readonly excluded: readonly NodeResponse[];
  /** The names of the members at whose last known client address the command has asked. */
  readonly asked: readonly string[];
}

/** Why a member takes no part. `peers-only`: it responds to another node, but not to the command. */
export type NonParticipationReason = 'excluded' | 'peers-only' | 'no-response' | 'not-contacted';

export interface RecoveryAssessment extends LossEstimate {
  /** The newest cluster that the nodes know of; null if they know of none. */
  readonly clusterId: string | null;
  readonly recoveryOrigin: RecoveryOrigin | null;
  readonly responses: readonly NodeResponse[];
  /** The nodes with a log of that cluster, the newest log first. */
  readonly survivors: readonly SurvivorWithLog[];
  /**
   * The survivor with the newest log among those that have data and a trusted state; null if there is none.
   */
  readonly chosen: SurvivorWithLog | null;
  /** The members that have no such log, but respond and can join a recovered cluster. */
  readonly empty: readonly NodeResponse[];
  /** The names of the members that do not respond. */
  readonly missing: readonly string[];
  readonly absences: readonly { readonly id: string; readonly why: NonParticipationReason }[];
  /**
   * The missing voters if they are exactly half, and so could be recovered too without any warning of a loss.
   */
  readonly otherHalf: readonly string[];
  /** Why the cluster must not be replaced; null if no node has given a reason. */
  readonly blocker: string | null;
  /**
   * The names of nodes that an earlier attempt has chosen as initial member, and that do not respond with
   * their log.
   */
  readonly missingInitialMembers: readonly string[];
  readonly leader: string | null;
  /** True if the survivors that are not retired are a majority of the voters. */
  readonly hasMajority: boolean;
}

/** Throws WRONG_CLUSTER if the nodes belong to clusters of which none has replaced the other. */
export function assessRecovery(
  responses: readonly NodeResponse[],
  nonParticipants: NonParticipants = { excluded: [], asked: [] },
): RecoveryAssessment {
  const clusterId = newestClusterOf(responses);
  const own = responses.filter((each) => each.clusterId === clusterId);
  const survivors = own
    .filter((each): each is SurvivorWithLog => 'log' in each.state)
    .toSorted((a, b) => compareLogs(b.state.log.last, a.state.log.last) || (a.id < b.id ? -1 : 1));
  const chosen = survivors.find(({ state }) => state.log.isTrusted && hasData(state.log)) ?? null;
  const { names = [], voterLists = [] } = survivors[0]?.state.log ?? {};
  const running = survivors.flatMap(({ member, state }) => (state.kind === 'running' ? member : []));
  const canJoin = (each: NodeResponse): boolean =>
    each.state.kind === 'empty' || each.clusterId !== clusterId;
  const initialMembers = new Set(survivors.flatMap((each) => initialMemberOf(each) ?? []));
  const missingInitialMembers = [...initialMembers].filter(
    (initialMember) => !survivors.some(({ member }) => member === initialMember),
  );
  const lossEstimate = estimateLoss(chosen, survivors);
  // Without a usable log, nothing says who the members are, so any node that was heard of may have the only
  // copy.
  const known = chosen === null ? [...names, ...responses.flatMap(namesKnownTo)] : names;
  const missing = [...new Set(known)].filter((name) => !responses.some(({ id }) => id === name)).toSorted();
  const halves = voterLists
    .flat()
    .map(namesOfMembers)
    .filter((voters) => 2 * countIn(voters, missing) === voters.length);
  const found = {
    clusterId,
    recoveryOrigin: own[0]?.recoveryOrigin ?? null,
    responses,
    survivors,
    chosen,
    empty: responses.filter((each) => canJoin(each) && names.includes(each.id)),
    missing,
    absences: missing.map((id) => ({ id, why: absenceOf(id, responses, nonParticipants) })),
    otherHalf: missing.filter((name) => halves.flat().includes(name)),
    leader:
      survivors.flatMap(({ state }) => (state.kind === 'running' ? (state.leader ?? []) : []))[0] ?? null,
    hasMajority: voterLists.at(-1)?.every((voters) => 2 * countIn(voters, running) > voters.length) ?? false,
    missingInitialMembers: namesOfMembers(missingInitialMembers),
    ...lossEstimate,
    // A missing initial member may have acknowledged writes as the leader of a recovered cluster.
    isLossless: lossEstimate.isLossless && missingInitialMembers.length === 0,
  };
  return { ...found, blocker: blockerOf(found, nonParticipants) };
}

/**
 * Excluded nodes count too. They may keep running only without a quorum, such as the other half of a
 * partition.
 */
function blockerOf(
  { clusterId, responses, survivors, leader, hasMajority }: Omit<RecoveryAssessment, 'blocker'>,
  { excluded }: NonParticipants,
): string | null {
  if (leader !== null) return `${leader} is the leader`;
  if (hasMajority) return 'a quorum of voters is running';
  const [reported] = [...responses, ...excluded].flatMap((each) =>
    each.clusterId === clusterId ? (each.peers?.blocker ?? []) : [],
  );
  if (reported !== undefined) return reported;
  const running = excluded.filter(({ state }) => state.kind === 'running' || state.kind === 'busy');
  const recoveredCluster = running.find(({ recoveryOrigin }) =>
    recoveryOrigin?.originalClusters.some((id) => id === clusterId),
  );
  if (recoveredCluster !== undefined) {
    return `${recoveredCluster.id} is running in recovered cluster ${recoveredCluster.clusterId}`;
  }
  // A node that still opens its directory knows no cluster yet.
  const names = running.flatMap((each) => ((each.clusterId ?? clusterId) === clusterId ? each.id : []));
  const lists = survivors[0]?.state.log.voterLists.at(-1)?.map(namesOfMembers);
  const isMajority = lists?.every((voters) => 2 * countIn(voters, names) > voters.length) === true;
  return isMajority ? `a quorum of voters is running (${names.join(', ')})` : null;
}

function absenceOf(
  name: string,
  responses: readonly NodeResponse[],
  { excluded, asked }: NonParticipants,
): NonParticipationReason {
  if (excluded.some(({ id }) => id === name)) return 'excluded';
  if (responses.some(({ peers }) => peers?.running.includes(name))) return 'peers-only';
  return asked.includes(name) ? 'no-response' : 'not-contacted';
}

function namesKnownTo({ members, lastClients, peers, recoveryOrigin }: NodeResponse): readonly string[] {
  return [
    ...members,
    ...lastClients.map(({ id }) => id),
    ...(peers?.running ?? []),
    ...(recoveryOrigin?.survivors ?? []),
  ];
}

function namesOfMembers(members: readonly string[]): readonly string[] {
  return members.map((member) => nodeNameOf(asMemberId(member)));
}

/**
 * False for a node that has joined, but has not fetched its first snapshot yet. It would bootstrap an empty
 * recovered cluster, for which it and every other node would then delete their former data.
 */
export function hasData({ last }: LogSummary): boolean {
  return last.index > 0;
}

/** Returns the member id of the initial member that a survivor has on record; null if it has none. */
export function initialMemberOf({ state }: SurvivorWithLog): string | null {
  return state.kind === 'retired' ? state.initialMember : null;
}

function newestClusterOf(responses: readonly NodeResponse[]): string | null {
  const replaced = new Set(responses.flatMap(({ recoveryOrigin }) => recoveryOrigin?.originalClusters ?? []));
  const current = responses.filter(({ clusterId }) => clusterId !== null && !replaced.has(clusterId));
  const [first] = current;
  const other = current.find(({ clusterId }) => clusterId !== first?.clusterId);
  if (first === undefined || other === undefined) return first?.clusterId ?? null;
  const message = `the nodes belong to different clusters: ${first.id} to ${first.clusterId}, ${other.id} to ${other.clusterId}`;
  const hint = 'stop the nodes of the unwanted cluster, or exclude them with --without';
  throw errorWithHint('WRONG_CLUSTER', message, hint);
}

/**
 * Nothing is lost if the survivors are at least half of every list of voters that may be in force. Every
 * majority then includes one of them, so the newest of their logs has every committed entry (Raft §5.4.1).
 * And once they are retired, the others are no majority. A survivor with a newer log than the chosen one does
 * not count.
 *
 *   voters      survivors    lossless
 *   A B C       A            no: B and C may have committed an entry, and may go on
 *   A B C D     A B          yes
 *   A B C D E   A B          no
 */
function estimateLoss(chosen: SurvivorWithLog | null, survivors: readonly SurvivorWithLog[]): LossEstimate {
  const leaderLostAtMs = latest(survivors.map(({ state }) => state.log.leaderLostAtMs));
  if (chosen === null) return { isLossless: false, completeUntilMs: null, leaderLostAtMs, outageMs: null };
  const { last, voterLists } = chosen.state.log;
  const covered = survivors.filter(({ state }) => compareLogs(state.log.last, last) <= 0);
  const members = covered.map(({ member }) => member);
  // A lagging survivor may have lost its leader long before the chosen log ends, so its outage would expire
  // keys early.
  const upToDate = covered.filter(({ state }) => compareLogs(state.log.last, last) === 0);
  return {
    isLossless: voterLists.flat().every((voters) => 2 * countIn(voters, members) >= voters.length),
    completeUntilMs: latest(covered.map(({ state }) => state.log.completeUntilMs)),
    leaderLostAtMs,
    outageMs: latest(upToDate.map(({ state }) => state.log.outageMs)),
  };
}

function compareLogs(one: LogPosition, other: LogPosition): number {
  return one.term - other.term || one.index - other.index;
}

function countIn(voters: readonly string[], members: readonly string[]): number {
  return voters.filter((voter) => members.includes(voter)).length;
}

function latest(times: readonly (number | null)[]): number | null {
  const known = times.filter((time) => time !== null);
  return known.length === 0 ? null : Math.max(...known);
}
