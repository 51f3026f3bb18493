/** The actions of `member …`: ask the leader for a change, and watch until it is complete. */
import { setTimeout as wait } from 'node:timers/promises';
import * as v from 'valibot';
import type { MemberWish } from '../../server/cluster/changes.ts';
import { formatEndpoint, isSecure, parseEndpoints, QuorateError } from '../../server/cli-exports.ts';
import { askCluster, bodyOf } from '../cluster/status.ts';
import { memberSchema } from '../../health/status.ts';
import { membersIn } from '../../health/report.ts';
import type { ClusterReport } from '../../health/report.ts';
import type { Member } from '../../health/status.ts';
import type { Output } from '../terminal/output.ts';
import type { Reach } from '../cluster/http-request.ts';
import { leaderOf } from '../transfer/transfer.ts';

/** Longest wait for one node's status. It is short because a running node answers at once. */
const NODE_TIMEOUT_MS = 2_000;
const LOOK_EVERY_MS = 200;
/**
 * How long `member add` waits for the new node to appear, before it tells the user to start it. A running node asks to
 * join every second.
 */
const COMES_WITHIN_MS = 5_000;
const LET_IN =
  'the node is being added, and becomes a voter once it has fetched the data; quorate member remove ID undoes it';

const listSchema = v.looseObject({
  members: v.array(memberSchema),
  invited: v.optional(v.array(v.string()), []),
});
type MemberList = v.InferOutput<typeof listSchema>;

/** Prints the committed members. If no leader confirms them, prints the newest known list and calls `warn`. */
export async function listMembers(
  out: Output,
  reach: Reach,
  timeoutMs: number,
  warn: (line: string) => void,
): Promise<void> {
  const report = await askCluster(reach, Math.min(timeoutMs, NODE_TIMEOUT_MS));
  const { members, invited } = await confirmedList(reach, report, timeoutMs).catch((error: unknown) =>
    unconfirmedList(report, error, warn),
  );
  const rows = [...members, ...invited.map((id) => ({ id, role: 'invited', peer: '', client: '' }))];
  await out.many(
    ['ID', 'ROLE', 'PEER', 'CLIENT'],
    rows.map(({ id, role, peer, client }) => ({
      json: { id, role, peer, client },
      raw: [id, role, peer, client].join('\t'),
      cells: [id, role, peer === '' ? '-' : peer, client === '' ? '-' : client],
    })),
  );
}

/** Asks a voter for a linearizable list. The leader is preferred, because it knows the most client addresses. */
async function confirmedList(reach: Reach, report: ClusterReport, timeoutMs: number): Promise<MemberList> {
  const voters = report.nodes.filter(({ status }) => status?.hasVote === true);
  const node =
    voters.find(({ id }) => id === report.leader) ??
    voters[0] ??
    report.nodes.find(({ status }) => status !== null);
  const body = await bodyOf(reach, node?.client ?? '', '/v1/members', AbortSignal.timeout(timeoutMs));
  return v.parse(listSchema, JSON.parse(body));
}

/** Returns the newest list of any voter. Throws if no voter answered: a removed node has only an outdated list. */
function unconfirmedList({ nodes }: ClusterReport, error: unknown, warn: (line: string) => void): MemberList {
  const voters = nodes.flatMap(({ status }) => (status?.hasVote === true ? [status] : []));
  const [furthest] = voters.toSorted((one, other) => other.appliedIndex - one.appliedIndex);
  const reason = error instanceof Error ? error.message : String(error);
  if (furthest === undefined) {
    const hint =
      'add the address of a running member to --endpoints; quorate status shows what each node knows';
    throw new QuorateError('UNAVAILABLE', `no voter answers (${reason})`, { details: { hint } });
  }
  warn(`warning: this is the list of ${furthest.id}, and no leader has confirmed it (${reason})`);
  return v.parse(listSchema, furthest);
}

/**
 * Asks the leader to add or remove a member. Resolves when the change is committed, or when the node to be added turns
 * out not to be running.
 *
 * The request is retried, because the leader may fail before replicating it, or another change may be in progress.
 * `timeoutMs` limits the time without progress; it does not limit a new node's download of the data. `say` prints
 * progress messages.
 */
export async function changeMembers(
  out: Output,
  reach: Reach,
  timeoutMs: number,
  wish: MemberWish,
  say: (line: string) => void,
): Promise<void> {
  let known = reach;
  let takenAt: number | null = null;
  let votersBefore: number | null = null;
  let obstacle = '';
  let patience = AbortSignal.timeout(timeoutMs);
  for (;;) {
    try {
      const report = await askCluster(known, Math.min(timeoutMs, NODE_TIMEOUT_MS));
      known = { ...reach, endpoints: endpointsOf(reach, report) };
      const members = membersIn(report);
      const isHere = members.some(({ id }) => id === wish.id);
      const voters = members.filter(({ role }) => role === 'voter').length;
      votersBefore ??= voters;
      if (takenAt !== null && isDone(members, wish)) {
        if (toleratedBy(voters) < toleratedBy(votersBefore)) say(toleranceOf(voters));
        return await sayDone(out, members, wish);
      }
      if (takenAt !== null && wish.type === 'add' && !isHere && Date.now() - takenAt > COMES_WITHIN_MS)
        return await sayInvited(out, members, wish.id);
      await tell(known, leaderOf(report).client, wish, timeoutMs);
      if (takenAt === null && wish.type === 'add' && !isDone(members, wish))
        say(LET_IN.replaceAll('ID', wish.id));
      takenAt ??= Date.now();
      const unreached = members.find(({ id, linked }) => id === wish.id && !linked);
      if (wish.type === 'remove' || unreached === undefined) patience = AbortSignal.timeout(timeoutMs);
      else if (patience.aborted) throw outOfReach(unreached);
    } catch (error) {
      if (patience.aborted || !mayPass(error)) throw error;
      const reason = error instanceof Error ? error.message : String(error);
      if (reason !== obstacle) say(`waiting: ${reason}`);
      obstacle = reason;
    }
    await wait(LOOK_EVERY_MS);
  }
}

async function tell(
  reach: Reach,
  leader: string,
  { type, id }: MemberWish,
  timeoutMs: number,
): Promise<void> {
  const path = `/v1/members?${type}=${encodeURIComponent(id)}`;
  await bodyOf(reach, leader, path, AbortSignal.timeout(timeoutMs), 'POST');
}

/**
 * Whether the error is temporary: another change is in progress, the node has not asked to join yet, or the leader is
 * busy or being replaced.
 */
function mayPass(error: unknown): boolean {
  return !QuorateError.is(error) || error.code === 'CONFLICT' || error.retryable;
}

/** The number of voters that may fail while the others are still a majority. */
function toleratedBy(voters: number): number {
  return Math.floor((voters - 1) / 2);
}

function toleranceOf(voters: number): string {
  const failures = toleratedBy(voters);
  const survives = failures === 0 ? 'stops if one of them fails' : `tolerates the loss of ${failures}`;
  return `warning: with ${voters} ${voters === 1 ? 'voter' : 'voters'} the cluster ${survives}; quorate member add ID adds one`;
}

/**
 * Returns a cluster URL that lists the user's endpoints and all nodes that have answered. The user's endpoints alone
 * are not enough, because they may name only the node that is being removed.
 */
function endpointsOf({ endpoints }: Reach, { nodes }: ClusterReport): string {
  const given = parseEndpoints(endpoints).map(formatEndpoint);
  const found = nodes.flatMap(({ client, status }) => (status === null ? [] : [client]));
  return `${isSecure(endpoints) ? 'quorates' : 'quorate'}://${[...new Set([...given, ...found])].join()}`;
}

function outOfReach({ id, peer, role }: Member): QuorateError {
  const [what, hint] =
    role === 'voter'
      ? [
          'is a member already, but does not vote now',
          'start it; a node that has lost its data rejoins by itself, and quorate status --check passes when it votes',
        ]
      : [
          'was added but is not a voter yet',
          `if the address is wrong, start the node with its right address in --peers; quorate member remove ${id} undoes it`,
        ];
  const message = `${id} ${what}: the leader cannot connect to it at ${peer}`;
  return new QuorateError('UNAVAILABLE', message, { details: { hint } });
}

async function sayDone(out: Output, members: readonly Member[], { type, id }: MemberWish): Promise<void> {
  const ids = members.map((member) => member.id);
  const became = type === 'add' ? 'is a member now' : 'is no longer a member';
  await out.one({
    json: { id, members: ids },
    raw: ids.join(','),
    cells: [`${id} ${became}; the members are ${ids.join(', ')}`],
  });
}

async function sayInvited(out: Output, members: readonly Member[], id: string): Promise<void> {
  const ids = members.map((member) => member.id);
  const sentence = `${id} can join now: start it like any other node, with itself and some of the members in its --peers`;
  await out.one({ json: { id, members: ids }, raw: ids.join(','), cells: [sentence] });
}

/** A voter must be connected too: after a node has lost its data, its name is listed as a voter while it rejoins. */
function isDone(members: readonly Member[], { type, id }: MemberWish): boolean {
  const member = members.find((each) => each.id === id);
  const isSettled = members.every(({ role }) => role !== 'leaving');
  return isSettled && (type === 'add' ? member?.role === 'voter' && member.linked : member === undefined);
}
