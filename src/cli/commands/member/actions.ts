/** The actions of `member …`: ask the leader for a change, and watch until it is complete. */

import { type ArgumentsOf, isTransient } from '../../../admin/client.ts';
import type { ResponseOf } from '../../../admin/routes.ts';
import type { MemberStatus } from '../../../admin/status.ts';
import type { ProgressStep } from '../../../base/progress-step.ts';
import { systemClock } from '../../../base/system-clock.ts';
import { messageOf } from '../../../base/thrown.ts';
import { sleep } from '../../../base/wait.ts';
import type { ClusterReport } from '../../../health/report.ts';
import { currentMembers, currentPlacement, pendingMembersOf, statusesOf } from '../../../health/report.ts';
import { STATUS_TIMEOUT_MS } from '../../../wire/defaults.ts';
import { errorWithHint, QuorateError } from '../../../wire/errors.ts';
import { formatEndpoint, hasTlsScheme, parseEndpoints } from '../../../wire/names/endpoints.ts';
import { clusterClient } from '../../cluster/cluster-client.ts';
import type { ConnectionSettings, RequestContext } from '../../cluster/connection.ts';
import { fetchClusterReport } from '../../cluster/fetch-status.ts';
import { nodeClient } from '../../cluster/node-client.ts';
import type { Output } from '../../terminal/output.ts';
import { ProgressSteps } from '../../terminal/progress-steps.ts';

interface MemberContext extends RequestContext {
  readonly out: Output;
}

interface MemberChange {
  readonly type: 'add' | 'remove';
  /** The name of the node. */
  readonly id: string;
  /** For `add`: the node gets no vote until it is promoted. */
  readonly isReplica?: boolean;
}

/** A change that is complete when it is committed. */
export type CommittedChange =
  | { readonly type: 'register'; readonly peer: string; readonly isReplica: boolean }
  | { readonly type: 'promote'; readonly id: string }
  | { readonly type: 'update'; readonly id: string; readonly peer: string };

const POLL_INTERVAL_MS = 200;
/**
 * How long `member add` waits for the new node to appear, before it tells the user to start it. A running
 * node asks to join every second.
 */
export const JOIN_WAIT_MS = 5_000;
export type NoticePrinter = (line: string, kind: 'warning' | 'progress') => void;

const JOINING_NOTICE =
  'the node is being added, and will be ready once it has caught up; to cancel, run quorate member remove ID';

type MemberList = ResponseOf<'members'>;

/**
 * Prints the committed members. If no leader confirms them, prints the newest known list and calls `warn`.
 */
export async function listMembers(
  { out, connection, timeoutMs }: MemberContext,
  warn: (line: string) => void,
): Promise<void> {
  const report = await fetchClusterReport(connection, Math.min(timeoutMs, STATUS_TIMEOUT_MS));
  const list = await fetchCommittedMembers(connection, report, timeoutMs).catch((error: unknown) =>
    newestKnownMembers(report, error, warn),
  );
  const awaited = pendingMembersOf(list).map(({ id, peerUrls, isReplica }) => ({
    id,
    role: isReplica ? 'invited-replica' : 'invited',
    peer: peerUrls.map((url) => url.replace(/^https?:\/\//u, '')).join(),
    client: '',
  }));
  const rows = [
    ...list.members.map(({ id, role, peer, client, lastClient }) => ({
      id,
      role,
      peer,
      client: lastClient ?? client,
    })),
    ...awaited,
  ];
  await out.printMany(
    ['ID', 'ROLE', 'PEER', 'CLIENT'],
    rows.map(({ id, role, peer, client }) => ({
      json: { id, role, peer, client },
      raw: [id, role, peer, client].join('\t'),
      cells: [id, role, peer === '' ? '-' : peer, client === '' ? '-' : client],
    })),
  );
}

/**
 * Asks a voter for a linearizable list. The leader is preferred, because it knows the most client addresses.
 */
async function fetchCommittedMembers(
  connection: ConnectionSettings,
  report: ClusterReport,
  timeoutMs: number,
): Promise<MemberList> {
  const voters = report.nodes.filter(({ status }) => status?.hasVote === true);
  const node =
    voters.find(({ id }) => id === report.leader) ??
    voters[0] ??
    report.nodes.find(({ status }) => status !== null);
  return await nodeClient(connection).call('members', {}, { node: node?.client ?? '', timeoutMs });
}

/**
 * Returns the newest list of any voter. Throws if no voter responded: a removed node has only an outdated
 * list.
 */
function newestKnownMembers(
  { nodes }: ClusterReport,
  error: unknown,
  warn: (line: string) => void,
): MemberList {
  const voters = nodes.flatMap(({ status }) => (status?.hasVote === true ? [status] : []));
  const [furthest] = voters.toSorted((one, other) => other.appliedIndex - one.appliedIndex);
  const reason = messageOf(error);
  if (furthest === undefined) {
    const hint =
      'add the address of a running member to --endpoints; quorate status shows the state of each node';
    throw errorWithHint('UNAVAILABLE', `no voter is reachable (${reason})`, hint);
  }
  warn(`warning: this member list is from ${furthest.id} and may be stale (${reason})`);
  return furthest;
}

/**
 * Asks the leader to add or remove a member. Resolves when the change is committed, or when the node to be
 * added turns out not to be running.
 *
 * The request is retried, because the leader may fail before replicating it, or another change may be in
 * progress. `timeoutMs` limits the time without progress; it does not limit a new node's download of the
 * data. `printNotice` prints progress messages.
 */
export async function changeMembers(
  { out, connection, timeoutMs }: MemberContext,
  change: MemberChange,
  printNotice: NoticePrinter,
): Promise<void> {
  let known = connection;
  let acceptedAt: number | null = null;
  let votersBefore: number | null = null;
  let lastReason = '';
  const onRetry = ({ message }: QuorateError): void => {
    if (message !== lastReason) printNotice(`waiting: ${message}`, 'progress');
    lastReason = message;
  };
  const finish = async (report: ClusterReport, members: readonly MemberStatus[]): Promise<void> => {
    const voters = countVoters(members);
    if (
      !canFillPlacement(report, members) &&
      toleratedFailures(voters) < toleratedFailures(votersBefore ?? voters)
    ) {
      printNotice(faultToleranceWarning(voters), 'warning');
    }
    await printChangeResult(out, members, change);
  };
  using steps = new ProgressSteps(out.progress);
  let timeout = AbortSignal.timeout(timeoutMs);
  for (;;) {
    try {
      const report = await fetchClusterReport(known, Math.min(timeoutMs, STATUS_TIMEOUT_MS));
      known = { ...connection, endpoints: urlWithReachableNodes(connection, report) };
      const members = currentMembers(report);
      const isHere = members.some(({ id }) => id === change.id);
      votersBefore ??= countVoters(members);
      if (acceptedAt !== null && isChangeComplete(report, change)) return await finish(report, members);
      if (acceptedAt !== null && change.type === 'add' && !isHere && Date.now() - acceptedAt > JOIN_WAIT_MS) {
        return await printJoinInstructions(out, members, change.id);
      }
      const admin = clusterClient({ connection: known, timeoutMs }, report);
      await admin.call('changeMembers', paramsOf(change), { retryForMs: timeoutMs, onRetry });
      // A removed node cannot confirm its removal, so the response must suffice if no other node responds.
      if (change.type === 'remove' && statusesOf(report.nodes).every(({ id }) => id === change.id)) {
        return await finish(
          report,
          members.filter(({ id }) => id !== change.id),
        );
      }
      if (acceptedAt === null && change.type === 'add' && !isChangeComplete(report, change)) {
        printNotice(JOINING_NOTICE.replaceAll('ID', change.id), 'progress');
      }
      acceptedAt ??= Date.now();
      steps.show(stepOf(report, change));
      const unreached = members.find(({ id, linked }) => id === change.id && !linked);
      if (change.type === 'remove' || unreached === undefined) timeout = AbortSignal.timeout(timeoutMs);
      else if (timeout.aborted) throw unreachableMemberError(unreached);
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
      // The client has repeated the request already, and a further call would not know that it may be
      // applied.
      if (timeout.aborted || !isTransient(error) || error.outcome === 'unknown') {
        throw acceptedAt === null ? error : errorAfterCommit(error);
      }
      onRetry(error);
    }
    await sleep(systemClock, POLL_INTERVAL_MS);
  }
}

/** Describes a change that the leader has accepted. A node reports no numbers while it fetches a snapshot. */
function stepOf({ nodes }: ClusterReport, { type, id }: MemberChange): ProgressStep {
  if (type === 'remove') return { label: `removing ${id}` };
  const label = `adding ${id}`;
  const status = statusesOf(nodes).find((each) => each.id === id);
  if (status === undefined) return { label };
  if (status.phase !== 'serving') return { label, detail: status.waitingFor };
  if (status.isCatchingUp) return { label, detail: 'fetching a snapshot' };
  const total = Math.max(...statusesOf(nodes).map(({ commitIndex }) => commitIndex));
  return { label, unit: 'log entries', done: status.appliedIndex, total };
}

/**
 * Asks the leader for the change. Repeats the request during `timeoutMs`, while it is rejected for a passing
 * reason.
 */
export async function commitChange(
  { out, connection, timeoutMs }: MemberContext,
  change: CommittedChange,
): Promise<void> {
  const admin = clusterClient({ connection, timeoutMs });
  const { id } = await admin.call('changeMembers', paramsOf(change), { retryForMs: timeoutMs });
  await out.printOne({ json: { id }, raw: id, cells: [describeResult(change, id)] });
}

function describeResult(change: CommittedChange, id: string): string {
  switch (change.type) {
    case 'register':
      return `a node can now join as member ${id}: start it with ${change.peer} as its own address in --peers`;
    case 'promote':
      return `${id} is now a voter`;
    case 'update':
      return `${id} now has peer address ${change.peer}: start it with that address in --peers`;
  }
}

function paramsOf(change: MemberChange | CommittedChange): ArgumentsOf<'changeMembers'> {
  return {
    ...('id' in change ? { [change.type]: change.id } : {}),
    ...('peer' in change ? { peer: change.peer } : {}),
    replica: 'isReplica' in change && change.isReplica,
  };
}

function countVoters(members: readonly MemberStatus[]): number {
  return members.filter(({ role }) => role === 'voter').length;
}

/** The number of voters that may fail while the others are still a majority. */
function toleratedFailures(voters: number): number {
  return Math.floor((voters - 1) / 2);
}

function faultToleranceWarning(voters: number): string {
  const failures = toleratedFailures(voters);
  const survives = failures === 0 ? 'cannot tolerate any failure' : `tolerates the loss of ${failures}`;
  return `warning: with ${voters} ${voters === 1 ? 'voter' : 'voters'} the cluster ${survives}; add a voter with quorate member add ID`;
}

/**
 * Returns a cluster URL that lists the user's endpoints and all nodes that have responded. The user's
 * endpoints alone are not enough, because they may name only the node that is being removed.
 */
function urlWithReachableNodes({ endpoints }: ConnectionSettings, { nodes }: ClusterReport): string {
  const given = parseEndpoints(endpoints).map(formatEndpoint);
  const found = nodes.flatMap(({ client, status }) => (status === null ? [] : [client]));
  return `${hasTlsScheme(endpoints) ? 'quorates' : 'quorate'}://${[...new Set([...given, ...found])].join()}`;
}

function errorAfterCommit({ code, message, details }: QuorateError): QuorateError {
  return new QuorateError(code, `the change is committed, but ${message}`, { outcome: 'applied', details });
}

function unreachableMemberError({ id, peer, role }: MemberStatus): QuorateError {
  const [what, hint] =
    role === 'voter'
      ? [
          'is already a member, but is not currently voting',
          'start it; a node that has lost its data rejoins automatically, and quorate status --check passes once it is a voter',
        ]
      : [
          role === 'replica' ? 'is a disconnected replica' : 'was added but is not a voter yet',
          `if the address is wrong, start the node with the correct address in --peers; to cancel, run quorate member remove ${id}`,
        ];
  const message = `${id} ${what}: the leader cannot connect to it at ${peer}`;
  return errorWithHint('UNAVAILABLE', message, hint);
}

async function printChangeResult(
  out: Output,
  members: readonly MemberStatus[],
  { type, id }: MemberChange,
): Promise<void> {
  const ids = members.map((member) => member.id);
  const became = type === 'add' ? 'is now a member' : 'is no longer a member';
  await out.printOne({
    json: { id, members: ids },
    raw: ids.join(','),
    cells: [`${id} ${became}; the members are ${ids.join(', ')}`],
  });
}

async function printJoinInstructions(
  out: Output,
  members: readonly MemberStatus[],
  id: string,
): Promise<void> {
  const ids = members.map((member) => member.id);
  const sentence = `${id} can now join: start it with --peers listing the node and some existing members`;
  await out.printOne({ json: { id, members: ids }, raw: ids.join(','), cells: [sentence] });
}

/**
 * A voter must be connected too: after a node has lost its data, its name is listed as a voter while it
 * rejoins. A replica must report that it has the data.
 */
function isChangeComplete(report: ClusterReport, { type, id }: MemberChange): boolean {
  const members = currentMembers(report);
  const member = members.find((each) => each.id === id);
  if (members.some(({ role }) => role === 'leaving')) return false;
  if (member === undefined || type === 'remove') return member === undefined && type === 'remove';
  if (member.role !== 'replica') return member.role === 'voter' && member.linked;
  const status = report.nodes.find((node) => node.id === id)?.status ?? null;
  // This machine may be unable to reach a replica in another site. Then the leader's connection to it has to
  // do.
  return member.linked && (status === null || (status.isReplica && status.stalenessMs !== null));
}

/** Whether there is a placement, and connected replicas can take all votes that it lacks. */
function canFillPlacement(report: ClusterReport, members: readonly MemberStatus[]): boolean {
  const usable = members.filter(({ role, linked }) => role === 'voter' || linked);
  const counts = currentPlacement(report)?.voters;
  return (
    counts?.every(({ zone, count }) => usable.filter((each) => each.zone === zone).length >= count) ?? false
  );
}
