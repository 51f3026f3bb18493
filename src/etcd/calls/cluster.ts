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

export async function listMembers(
  { linearizable }: MessageOf<typeof schema.MemberListRequest>,
  call: Call,
): Promise<Members> {
  if (linearizable) await currentRevision(call);
  return membersOf(call, call.node.cluster().members);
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
  const { members } = call.node.cluster();
  if (name === null || peerURLs.length !== 1) throw etcdError('invalidUrls');
  if (members.some((each) => each.name === name)) throw etcdError('memberExists');
  await asLeader(call, async (actions) => await actions.addMember(name));
  const member = { ID: call.node.memberNumber(name), peerURLs: [url], isLearner: true };
  const { header, members: others = [] } = membersOf(call, members);
  return { header, member, members: [...others, member] };
}

export async function removeMember(
  { ID: id }: MessageOf<typeof schema.MemberIdRequest>,
  call: Call,
): Promise<Members> {
  call.actions().administer('members');
  const { name } = memberIn(call, id);
  await asLeader(call, async (actions) => await actions.removeMember(name));
  return membersOf(
    call,
    call.node.cluster().members.filter((each) => each.id !== id),
  );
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
  if (peerURLs.length === 1 && peerURLs[0] === peerUrl) return membersOf(call, call.node.cluster().members);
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

function membersOf(call: Call, members: readonly EtcdMember[]): Members {
  return {
    // The revision is 0, because etcd also leaves it out of membership responses.
    header: headerOf(call, { revision: 0, term: call.node.cluster().term }),
    members: members.map(({ id, name, peerUrl, clientUrl, isLearner }) => ({
      ID: id,
      name,
      peerURLs: peerUrl === '' ? [] : [peerUrl],
      clientURLs: clientUrl === '' ? [] : [clientUrl],
      isLearner,
    })),
  };
}

function memberIn({ node }: Call, id: bigint): EtcdMember {
  const member = node.cluster().members.find((each) => each.id === id);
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
  try {
    await act(call.actions());
  } catch (error) {
    // Here NO_QUORUM means that the remaining members would have no majority after the change.
    if (QuorateError.is(error) && error.code === 'NO_QUORUM') throw etcdError('tooFewStarted');
    throw error;
  }
}
