/** Implements etcd's `Cluster` service, which lists and changes members. */
import { isIP } from 'node:net';
import { QuorateError } from '../../wire/errors.ts';
import { type CallContext, responseHeader } from '../contract/call-context.ts';
import type { EtcdMember } from '../contract/node.ts';
import { EtcdError, etcdError, GRPC } from '../contract/etcd-errors.ts';
import type { PartialMessage, MessageOf } from '../protobuf/message.ts';
import type * as schema from '../schema/cluster.ts';
import { currentRevision } from './revision.ts';

type MembersResponseDraft = PartialMessage<MessageOf<typeof schema.MembersResponse>>;

/** How long a list that need not be linearizable waits for the leader, at most. An election takes less. */
const LEADER_WAIT_MS = 2_000;

/**
 * Lists the committed members. Many clients cannot ask for a linearizable list, so every list first tries to catch up
 * with the leader. Without a leader, such a client gets this node's own list.
 */
export async function listMembers(
  { linearizable }: MessageOf<typeof schema.MemberListRequest>,
  call: CallContext,
): Promise<MembersResponseDraft> {
  if (call.isAnonymous) return listClientUrls(call);
  const timeoutMs = linearizable ? call.timeoutMs : Math.min(Math.ceil(call.timeoutMs / 2), LEADER_WAIT_MS);
  try {
    await currentRevision({ link: call.link, timeoutMs });
  } catch (error) {
    // A removed node is not told that its removal was committed, so its own list would be wrong.
    if (linearizable || !call.node.cluster().isMember) throw error;
  }
  return buildMembersResponse(call);
}

/**
 * Adds a member, which joins the cluster once it is started. Quorate needs a node name, but etcd's request has only a
 * peer URL. The name is taken from the URL's user name, or else from its host name: both `http://n4@10.0.0.4` and
 * `http://n4.example.com` give `n4`.
 */
export async function addMember(
  { peerURLs }: MessageOf<typeof schema.MemberAddRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.MemberAddResponse>>> {
  call.actions().requireAdminRight('members');
  const [url = ''] = peerURLs;
  const name = nodeNameFromUrl(url);
  if (name === null || peerURLs.length !== 1) throw etcdError('invalidUrls');
  await changeMembersIfLeader(call, async (actions) => {
    if (call.node.cluster().members.some((each) => each.name === name)) throw etcdError('memberExists');
    await actions.addMember(name, call.timeoutMs);
  });
  const member = { ID: call.node.memberIdOf(name), peerURLs: [url], isLearner: true };
  const { header, members = [] } = buildMembersResponse(call);
  return { header, member, members: [...members.filter(({ ID: id }) => id !== member.ID), member] };
}

export async function removeMember(
  { ID: id }: MessageOf<typeof schema.MemberIdRequest>,
  call: CallContext,
): Promise<MembersResponseDraft> {
  call.actions().requireAdminRight('members');
  await changeMembersIfLeader(
    call,
    async (actions) => await actions.removeMember(requireMember(call, id).name, call.timeoutMs),
  );
  return buildMembersResponse(call);
}

/**
 * Refuses to change a member's peer URL, because in Quorate each node announces its own address when it connects.
 * Succeeds if the URL is unchanged.
 */
export async function updateMember(
  { ID: id, peerURLs }: MessageOf<typeof schema.MemberUpdateRequest>,
  call: CallContext,
): Promise<MembersResponseDraft> {
  call.actions().requireAdminRight('members');
  const { name, peerUrl } = requireMember(call, id);
  if (peerURLs.length === 1 && peerURLs[0] === peerUrl) return buildMembersResponse(call);
  const message = `etcdserver: ${name} announces its own address: restart it with the new one`;
  throw new EtcdError(GRPC.UNIMPLEMENTED, message);
}

/** Always fails: Quorate has no manual promotion. The leader promotes a learner as soon as it has caught up. */
export async function promoteMember(
  { ID: id }: MessageOf<typeof schema.MemberIdRequest>,
  call: CallContext,
): Promise<MembersResponseDraft> {
  call.actions().requireAdminRight('members');
  throw etcdError(requireMember(call, id).isLearner ? 'learnerNotReady' : 'notLearner');
}

/** A client without a login learns only where it can log in. */
function listClientUrls({ node }: CallContext): MembersResponseDraft {
  const urls = node.cluster().members.map(({ clientUrl }) => clientUrl);
  return { members: urls.filter((url) => url !== '').map((url) => ({ clientURLs: [url] })) };
}

function buildMembersResponse(call: CallContext): MembersResponseDraft {
  const { term, invited } = call.node.cluster();
  return {
    // The revision is 0, because etcd also leaves it out of membership responses.
    header: responseHeader(call, { revision: 0, term }),
    members: listMembersAndInvited(call).map(({ id, name, peerUrl, clientUrl, isLearner }) => ({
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
function listMembersAndInvited({ node }: CallContext): readonly EtcdMember[] {
  const { members, invited } = node.cluster();
  const unknown = { peerUrl: '', clientUrl: '', isLearner: true };
  return [...members, ...invited.map((name) => ({ id: node.memberIdOf(name), name, ...unknown }))];
}

function requireMember(call: CallContext, id: bigint): EtcdMember {
  const member = listMembersAndInvited(call).find((each) => each.id === id);
  if (member === undefined) throw etcdError('memberNotFound');
  return member;
}

function nodeNameFromUrl(url: string): string | null {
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
async function changeMembersIfLeader(
  call: CallContext,
  act: (actions: ReturnType<CallContext['actions']>) => Promise<void>,
): Promise<void> {
  if (call.node.cluster().leader !== call.node.identity().memberId) throw etcdError('retryOnNextNode');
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
