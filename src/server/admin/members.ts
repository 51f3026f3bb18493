/** Lists and changes the members and the placement. `LeaderRequests` takes a change to the leader. */
import { randomBytes } from 'node:crypto';

import type { ParamsOf } from '../../admin/routes.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import type { MemberChange } from '../../wire/messages/member-change.ts';
import { describeMemberChange } from '../cluster/members/member-change-plans.ts';
import { newMemberNumber } from '../cluster/members/member-numbers.ts';
import { checkPlacement, parsePlacement } from '../cluster/placement/check-placement.ts';
import type { AdminRequest, RouteHandler } from './handler.ts';
import type { NodeAdmin } from './node-admin.ts';

const USAGE =
  'POST requires ?add=ID or ?peer=HOST:PORT, optionally with ?replica; or ?remove=ID, ?promote=ID or ?update=ID&peer=HOST:PORT';

export const handleMemberList: RouteHandler<'members'> = async ({ timeoutMs }, { admin }) => {
  await admin.catchUp(timeoutMs);
  const { members, invited, registrations, placement } = admin.status();
  return { members, invited, registrations, placement };
};

/** `id` is the name of the member, or the number of one without a name. */
export const handleMemberChange: RouteHandler<'changeMembers'> = async (params, request) => {
  const change = parseChange(params, request.admin);
  const hasChanged = await changeMember(request, change, params.timeoutMs);
  const { members, invited, registrations } = request.admin.status();
  return { hasChanged, id: change.id, members, invited, registrations };
};

/** Makes the change, and writes its audit record. See `LeaderRequests.changeMembers`. */
export async function changeMember(
  { admin, caller }: AdminRequest,
  change: MemberChange,
  timeoutMs: number,
): Promise<boolean> {
  return await admin.runAudited(caller, 'members', describeMemberChange(change), () =>
    admin.node.requirePeers().leaderRequests.changeMembers(change, caller, timeoutMs),
  );
}

function parseChange(
  params: ParamsOf<'changeMembers'>,
  admin: NodeAdmin,
): Exclude<MemberChange, { type: 'place' }> {
  const { peer = null, replica: isReplica } = params;
  const [type = 'register', ...others] = (['add', 'remove', 'promote', 'update'] as const).filter(
    (name) => params[name] !== undefined,
  );
  const id = params.add ?? params.remove ?? params.promote ?? params.update ?? '';
  const needsPeer = type === 'register' || type === 'update';
  const isAddition = type === 'register' || type === 'add';
  if (others.length > 0 || needsPeer !== (peer !== null) || (isReplica && !isAddition)) {
    throw invalidArgumentError(USAGE);
  }
  const hasTls = admin.status().certificateValidMs !== null;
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

/**
 * Responds when the placement is committed; the voters follow. A dry run responds with the voters that it
 * would give.
 */
export const handlePlacement: RouteHandler<'place'> = async (params, { admin, caller }) => {
  const { voters, leader = null, replaceAfterMs = null, clear, dryRun, timeoutMs } = params;
  if (clear && (dryRun || (voters ?? leader ?? replaceAfterMs) !== null)) {
    throw invalidArgumentError('?clear can only be combined with ?timeoutMs');
  }
  if (!clear && voters === undefined) throw invalidArgumentError('POST requires ?voters=ZONE=N,… or ?clear');
  const placement = voters === undefined ? null : parsePlacement({ voters, leader, replaceAfterMs });
  if (placement === null || !dryRun) {
    const change = { type: 'place', placement } as const;
    return {
      hasChanged: await admin.node.requirePeers().leaderRequests.changeMembers(change, caller, timeoutMs),
      placement,
    };
  }
  await admin.catchUp(timeoutMs);
  const status = admin.status();
  const placed = status.members.map(({ id, zone, role, linked }) => ({
    id,
    zone,
    isVoter: role === 'voter',
    isConnected: linked,
  }));
  return { hasChanged: false, placement, voters: checkPlacement(placement, placed, status.leader) };
};
