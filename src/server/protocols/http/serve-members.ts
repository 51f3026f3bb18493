/** `/v1/members`: lists and changes the members. */
import { randomBytes } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import type { MemberChange } from '../../../wire/messages/member-change.ts';
import { describeMemberChange } from '../../cluster/members/member-change-plans.ts';
import { newMemberNumber } from '../../cluster/members/member-numbers.ts';
import type { HttpNode } from '../../admin/http-node.ts';
import { booleanParam, checkParamNames, invalidArgumentError, timeoutOf } from './params.ts';
import type { HttpTarget } from './request-target.ts';
import { sendJson } from './responses.ts';
import { runAudited } from '../../admin/run-audited.ts';

const USAGE =
  'POST needs ?add=ID or ?peer=HOST:PORT, each with or without ?replica; or ?remove=ID, ?promote=ID or ?update=ID&peer=HOST:PORT';

export async function listMembers(response: ServerResponse, url: HttpTarget, node: HttpNode): Promise<void> {
  node.require({ right: 'observe' }, url.path);
  checkParamNames('memberList', url);
  await node.catchUp(timeoutOf(url));
  const { members, invited, registrations, placement } = node.status();
  sendJson(response, 200, { members, invited, registrations, placement });
}

/** Responds when the change is committed. `id` is the name of the member, or the number of one without a name. */
export async function serveMemberChange(
  response: ServerResponse,
  url: HttpTarget,
  node: HttpNode,
): Promise<void> {
  checkParamNames('members', url);
  const [change, timeoutMs] = [parseChange(url, node), timeoutOf(url)];
  const act = (): Promise<boolean> => node.changeMembers(change, timeoutMs);
  const hasChanged = await runAudited(node, 'members', describeMemberChange(change), act);
  const { members, invited, registrations } = node.status();
  sendJson(response, 200, { hasChanged, id: change.id, members, invited, registrations });
}

function parseChange(url: HttpTarget, node: HttpNode): Exclude<MemberChange, { type: 'place' }> {
  const { searchParams } = url;
  const [type = 'register', ...others] = (['add', 'remove', 'promote', 'update'] as const).filter((name) =>
    searchParams.has(name),
  );
  const [id, peer, isReplica] = [
    searchParams.get(type) ?? '',
    searchParams.get('peer'),
    booleanParam(url, 'replica'),
  ];
  const needsPeer = type === 'register' || type === 'update';
  const isAddition = type === 'register' || type === 'add';
  if (others.length > 0 || needsPeer !== (peer !== null) || (isReplica && !isAddition))
    throw invalidArgumentError(USAGE);
  const hasTls = node.status().certificateValidMs !== null;
  const peerUrls = [`${hasTls ? 'https' : 'http'}://${peer}`];
  switch (type) {
    case 'add':
      return { type, id, isReplica };
    case 'register':
      return { type, id: newMemberNumber(randomBytes(8)), peerUrls, isReplica };
    case 'update':
      return { type, id, peerUrls };
    case 'remove':
    case 'promote':
      return { type, id };
  }
}
