/** Implements etcd's `Cluster` service, which lists and changes members. */
import { isIP } from 'node:net';
import { QuorateError } from '../../wire/errors.ts';
import { type Call, headerOf } from '../contract/call.ts';
import type { EtcdMember } from '../contract/node.ts';
import { EtcdError, etcdError, GRPC } from '../contract/status.ts';
import type { Draft, MessageOf } from '../protobuf/message.ts';
import type * as schema from '../schema/cluster.ts';
import { currentRevision } from './revision.ts';

type Members = Draft<MessageOf<typeof schema.MembersResponse>>;

/** How long a list that need not be linearizable waits for the leader, at most. An election takes less. */
const LEADER_WAIT_MS = 2_000;

/**
 * Lists the committed members. Many clients cannot ask for a linearizable list, so every list first tries to catch up
 * with the leader. Without a leader, such a client gets this node's own list.
 */
export async function listMembers(
  { linearizable }: MessageOf<typeof schema.MemberListRequest>,
  call: Call,
): Promise<Members> {
  const timeoutMs = linearizable ? call.timeoutMs : Math.min(Math.ceil(call.timeoutMs / 2), LEADER_WAIT_MS);
  try {
    await currentRevision({ link: call.link, timeoutMs });
  } catch (error) {
    // A removed node is not told that its removal was committed, so its own list would be wrong.
    if (linearizable || !call.node.cluster().hasVote) throw error;
  }
  return membersOf(call);
}

/**
 * Adds a member, which joins the cluster once it is started. Quorate needs a node name, but etcd's request has only a
 * peer URL. The name is taken from the URL's user name, or else from its host name: both `http://n4@10.0.0.4` and
 * `http://n4.example.com` give `n4`.
 */
export async function addMember(
  { peerURLs }: MessageOf<typeof schema.MemberAddRequest>,
  call: Call,
): Promise<Draft<MessageOf<typeof schema.MemberAddResponse>>> {
  call.actions().administer('members');
  const [url = ''] = peerURLs;
  const name = nameIn(url);
  if (name === null || peerURLs.length !== 1) throw etcdError('invalidUrls');
  await asLeader(call, async (actions) => {
    if (call.node.cluster().members.some((each) => each.name === name)) throw etcdError('memberExists');
    await actions.addMember(name, call.timeoutMs);
  });
  const member = { ID: call.node.memberNumber(name), peerURLs: [url], isLearner: true };
  const { header, members = [] } = membersOf(call);
  return { header, member, members: [...members.filter(({ ID: id }) => id !== member.ID), member] };
}

export async function removeMember(
  { ID: id }: MessageOf<typeof schema.MemberIdRequest>,
  call: Call,
): Promise<Members> {
  call.actions().administer('members');
  await asLeader(
    call,
    async (actions) => await actions.removeMember(memberIn(call, id).name, call.timeoutMs),
  );
  return membersOf(call);
}

/**
 * Refuses to change a member's peer URL, because in Quorate each node announces its own address when it connects.
 * Succeeds if the URL is unchanged.
 */
export async function updateMember(
  { ID: id, peerURLs }: MessageOf<typeof schema.MemberUpdateRequest>,
  call: Call,
): Promise<Members> {
  call.actions().administer('members');
  const { name, peerUrl } = memberIn(call, id);
  if (peerURLs.length === 1 && peerURLs[0] === peerUrl) return membersOf(call);
  const message = `etcdserver: ${name} tells the others its address itself: start it with the new one`;
  throw new EtcdError(GRPC.UNIMPLEMENTED, message);
}

/** Always fails: Quorate has no manual promotion. The leader promotes a learner as soon as it has caught up. */
export async function promoteMember(
  { ID: id }: MessageOf<typeof schema.MemberIdRequest>,
  call: Call,
): Promise<Members> {
  call.actions().administer('members');
  throw etcdError(memberIn(call, id).isLearner ? 'learnerNotReady' : 'notLearner');
}

function membersOf(call: Call): Members {
  const { term, invited } = call.node.cluster();
  return {
    // The revision is 0, because etcd also leaves it out of membership responses.
    header: headerOf(call, { revision: 0, term }),
    members: membersIn(call).map(({ id, name, peerUrl, clientUrl, isLearner }) => ({
      ID: id,
      // In etcd, an empty name marks a member that was added and has not started yet.
      name: invited.includes(name) ? '' : name,
      peerURLs: peerUrl === '' ? [] : [peerUrl],
      clientURLs: clientUrl === '' ? [] : [clientUrl],
      isLearner,
    })),
  };
}

/** Returns the members, followed by the nodes that were added and have not joined yet. */
function membersIn({ node }: Call): readonly EtcdMember[] {
  const { members, invited } = node.cluster();
  const unknown = { peerUrl: '', clientUrl: '', isLearner: true };
  return [...members, ...invited.map((name) => ({ id: node.memberNumber(name), name, ...unknown }))];
}

function memberIn(call: Call, id: bigint): EtcdMember {
  const member = membersIn(call).find((each) => each.id === id);
  if (member === undefined) throw etcdError('memberNotFound');
  return member;
}

function nameIn(url: string): string | null {
  if (!URL.canParse(url)) return null;
  const { protocol, username, hostname } = new URL(url);
  if (protocol !== 'http:' && protocol !== 'https:') return null;
  if (username !== '') return username;
  const [name = ''] = hostname.split('.');
  return isIP(hostname) !== 0 || hostname.startsWith('[') || name === '' ? null : name;
}

/**
 * Runs the membership change `act` if this node is the leader. Otherwise throws an error that makes the client retry on
 * another node.
 */
async function asLeader(
  call: Call,
  act: (actions: ReturnType<Call['actions']>) => Promise<void>,
): Promise<void> {
  if (call.node.cluster().leader !== call.node.identity().memberId) throw etcdError('askNextNode');
  // A leader that has just been elected may not know yet which membership is committed.
  await currentRevision(call);
  try {
    await act(call.actions());
  } catch (error) {
    // Here NO_QUORUM means that the remaining members would have no majority after the change.
    if (QuorateError.is(error) && error.code === 'NO_QUORUM') throw etcdError('tooFewStarted');
    throw error;
  }
}
