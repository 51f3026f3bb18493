/** Implements etcd's `Cluster` service, which lists and changes members. */
import { QuorateError } from '../../wire/errors.ts';
import {
  MEMBER_REJECTIONS,
  type MemberChange,
  type MemberRejection,
} from '../../wire/messages/member-change.ts';
import { type CallContext, responseHeader } from '../contract/call-context.ts';
import { type ETCD_ERRORS, etcdError } from '../contract/etcd-errors.ts';
import type { EtcdMember } from '../contract/node.ts';
import type { MessageOf, PartialMessage } from '../protobuf/message.ts';
import type * as schema from '../schema/cluster.ts';
import { currentRevision } from './revision.ts';

type MembersResponseDraft = PartialMessage<MessageOf<typeof schema.MembersResponse>>;

/** How long a list that need not be linearizable waits for the leader, at most. An election takes less. */
const LEADER_WAIT_MS = 2_000;

const ERROR_BY_REJECTION: Readonly<Record<MemberRejection, keyof typeof ETCD_ERRORS>> = {
  invalidAddress: 'invalidUrls',
  addressInUse: 'peerUrlsExist',
  notFound: 'memberNotFound',
  notReplica: 'notLearner',
  notCaughtUp: 'learnerNotReady',
  placed: 'placementDecides',
  noMajority: 'tooFewStarted',
  standalone: 'standalone',
};

/**
 * Lists the committed members. Many clients cannot ask for a linearizable list, so every list first tries to
 * catch up with the leader. Without a leader, such a client gets this node's own list.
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
 * Adds a member without a name. It gets the name of the node that joins with the address of one of the URLs.
 */
export async function addMember(
  { peerURLs, isLearner }: MessageOf<typeof schema.MemberAddRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.MemberAddResponse>>> {
  call.actions().requireAdminPermission('members');
  const id = call.actions().newMemberNumber();
  const peerUrls = normalizeUrls(peerURLs).toSorted();
  await changeMembers(call, { type: 'register', id, peerUrls, isReplica: isLearner });
  return { ...buildMembersResponse(call), member: { ID: BigInt(`0x${id}`), peerURLs: peerUrls, isLearner } };
}

export async function removeMember(
  { ID: id }: MessageOf<typeof schema.MemberIdRequest>,
  call: CallContext,
): Promise<MembersResponseDraft> {
  const { reference } = await requireMember(call, id);
  if (!(await changeMembers(call, { type: 'remove', id: reference }))) throw etcdError('memberNotFound');
  // A follower that has removed itself still lists itself.
  const { header, members = [] } = buildMembersResponse(call);
  return { header, members: members.filter((each) => each.ID !== id) };
}

export async function updateMember(
  { ID: id, peerURLs }: MessageOf<typeof schema.MemberUpdateRequest>,
  call: CallContext,
): Promise<MembersResponseDraft> {
  const { reference } = await requireMember(call, id);
  await changeMembers(call, { type: 'update', id: reference, peerUrls: normalizeUrls(peerURLs) });
  return buildMembersResponse(call);
}

export async function promoteMember(
  { ID: id }: MessageOf<typeof schema.MemberIdRequest>,
  call: CallContext,
): Promise<MembersResponseDraft> {
  const { reference } = await requireMember(call, id);
  if (!(await changeMembers(call, { type: 'promote', id: reference }))) throw etcdError('notLearner');
  return buildMembersResponse(call);
}

/** A client without a login learns only where it can log in. */
function listClientUrls({ node }: CallContext): MembersResponseDraft {
  const urls = node.cluster().members.map(({ clientUrl }) => clientUrl);
  return { members: urls.filter((url) => url !== '').map((url) => ({ clientURLs: [url] })) };
}

function buildMembersResponse(call: CallContext): MembersResponseDraft {
  const { term, members } = call.node.cluster();
  return {
    // The revision is 0, because etcd also leaves it out of membership responses.
    header: responseHeader(call, { revision: 0, term }),
    members: members.map(({ id, name, peerUrls, clientUrl, isLearner }) => ({
      ID: id,
      name,
      peerURLs: peerUrls,
      clientURLs: clientUrl === '' ? [] : [clientUrl],
      isLearner,
    })),
  };
}

/**
 * Checks the client's permission first. Then catches up, because the member may just have been added through
 * another node.
 */
async function requireMember(call: CallContext, id: bigint): Promise<EtcdMember> {
  call.actions().requireAdminPermission('members');
  await currentRevision(call);
  const member = call.node.cluster().members.find((each) => each.id === id);
  if (member === undefined) throw etcdError('memberNotFound');
  return member;
}

/** As etcd does, removes white space around each URL and writes its scheme in lower case. */
function normalizeUrls(urls: readonly string[]): readonly string[] {
  return urls.map((url) => url.trim().replace(/^https?:/iu, (scheme) => scheme.toLowerCase()));
}

/** Resolves when the change is committed: with false if the members were already as it asks. */
async function changeMembers(call: CallContext, change: MemberChange): Promise<boolean> {
  try {
    return await call.writes.track(call.actions().changeMembers(change, call.timeoutMs));
  } catch (error) {
    const rejection = MEMBER_REJECTIONS.find(
      (each) => QuorateError.is(error) && each === error.details.reason,
    );
    throw rejection === undefined ? error : etcdError(ERROR_BY_REJECTION[rejection]);
  }
}
