/** Calculates the next membership for a change that a client asks for. Pure functions. */
import type { Membership, Placement, Registration } from '../../../raft/contract/membership.ts';
import { type ErrorCode, invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import type { MemberChange, MemberRejection } from '../../../wire/messages/member-change.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import {
  addressFromPeerUrl,
  hasAddress,
  MAX_PEER_URLS,
  withMemberRegistrations,
} from '../../../wire/names/registrations.ts';
import { formatPlacement, zoneOf } from '../../../wire/names/zones.ts';
import { MAX_MEMBERS, name as nameKind } from '../../config/setting-kinds.ts';
import { checkPlacement, checkRemoval, type PlacedMember } from '../placement/check-placement.ts';
import { withVoters } from '../placement/choose-voters.ts';
import {
  addressesExcept,
  type MembershipContext,
  nodeNamesOf,
  withoutInvitation,
} from './membership-plans.ts';
import { isReachable } from './moved-members.ts';
import { isAddress } from './peer-address.ts';

/** How many removed nodes a membership names (greeters.ts). Every membership entry repeats the list. */
const MAX_REMOVED_NAMES = 64;

type ChangeOfType<T extends MemberChange['type']> = Extract<MemberChange, { type: T }>;

/**
 * Describes a change for the audit log and for traces. It leaves out the parts of a URL that may hold a
 * password.
 */
export function describeMemberChange(change: MemberChange): string {
  if (change.type === 'place') {
    return change.placement === null
      ? 'clear the placement policy'
      : `place ${formatPlacement(change.placement)}`;
  }
  const role = 'isReplica' in change && change.isReplica ? ' as a replica' : '';
  const where = 'peerUrls' in change ? ` at ${change.peerUrls.map(addressFromPeerUrl).join()}` : '';
  return `${change.type === 'register' ? 'add' : change.type} ${change.id}${role}${where}`;
}

/**
 * Throws INVALID_ARGUMENT if the change is invalid whatever the members are. A valid one fits a message to
 * the leader.
 */
export function checkMemberChange(change: MemberChange): void {
  if (change.type === 'place') return;
  const valid = nameKind.parse(change.id);
  if (!valid.ok) throw invalidArgumentError(`invalid node ID "${change.id}": ${valid.rule}`);
  if (!('peerUrls' in change)) return;
  const { peerUrls } = change;
  const areValid = peerUrls.every((url) => isAddress(addressFromPeerUrl(url) ?? ''));
  if (!areValid || peerUrls.length === 0 || peerUrls.length > MAX_PEER_URLS) {
    throw rejection(
      'invalidAddress',
      `a member requires 1 to ${MAX_PEER_URLS} peer addresses in HOST:PORT format`,
    );
  }
}

/**
 * Returns the membership to propose, or null if nothing has to change. Throws INVALID_ARGUMENT, CONFLICT,
 * NO_QUORUM or UNAVAILABLE.
 */
export function planMemberChange(change: MemberChange, context: MembershipContext): Membership | null {
  const { status, roster } = context;
  if (status.role !== 'leader') {
    const leader = status.leader === null ? 'there is no leader' : nodeNameOf(status.leader);
    throw new QuorateError('NO_QUORUM', `only the leader can change members: ${leader}`);
  }
  checkMemberChange(change);
  if (isChangeApplied(change, { ...status.membership, outgoing: [] })) return null;
  const next = planChange(change, { ...status.membership, roster }, context);
  if (!status.mayReconfigure) {
    throw new QuorateError(
      'CONFLICT',
      'another membership change is in progress; try again when it completes',
    );
  }
  return next;
}

/**
 * Whether a membership is as the change asks. A change of voters counts only once the joint membership has
 * ended.
 */
export function isChangeApplied(change: MemberChange, membership: Membership): boolean {
  if (change.type === 'place') return isSamePlacement(change.placement, membership.placement ?? null);
  const { name, registration } = findMember(change.id, membership);
  const { voters, outgoing, roster = [] } = membership;
  switch (change.type) {
    case 'add':
      return name === change.id && (!change.isReplica || registration?.isReplica === true);
    case 'register':
      return registration !== null;
    case 'remove':
      return name === null && registration === null && outgoing.length === 0;
    case 'promote':
      return outgoing.length === 0 && voters.some((id) => nodeNameOf(id) === name);
    case 'update':
      return (
        registration?.peerUrls.join(' ') === change.peerUrls.join(' ') &&
        roster.every(({ id, address }) => nodeNameOf(id) !== name || hasAddress(change, address))
      );
  }
}

interface FoundMember {
  /**
   * The name of a member or of an invited node; null if there is none, or if no node has claimed the
   * registration.
   */
  readonly name: string | null;
  readonly registration: Registration | null;
}

/** `id` is the name of a node, or the number of a registration. */
function findMember(id: string, membership: Membership): FoundMember {
  const { registrations = [] } = membership;
  if (nodeNamesOf(membership).has(id)) {
    return { name: id, registration: registrations.find(({ name }) => name === id) ?? null };
  }
  const registration = registrations.find(({ number }) => number === id) ?? null;
  return { name: registration?.name ?? null, registration };
}

function requireMember(id: string, membership: Membership): FoundMember {
  const found = findMember(id, membership);
  if (found.name !== null || found.registration !== null) return found;
  throw rejection('notFound', `${id} is not a member; see quorate member list`);
}

function planChange(change: MemberChange, membership: Membership, context: MembershipContext): Membership {
  switch (change.type) {
    case 'add':
      return planInvitation(change, membership, context);
    case 'register': {
      const { id: number, peerUrls, isReplica } = change;
      checkAddressesAreFree(change, { name: null, registration: null }, membership);
      checkRoom(membership);
      return replaceRegistration(membership, null, { number, name: null, peerUrls, isReplica });
    }
    case 'remove':
      return planRemoval(findMember(change.id, membership), membership, context);
    case 'promote':
      return planPromotion(change.id, membership, context);
    case 'update':
      return planUpdate(change, membership, context);
    case 'place':
      return planPlacement(change.placement, membership, context);
  }
}

function planPlacement(
  placement: Placement | null,
  membership: Membership,
  context: MembershipContext,
): Membership {
  const { placement: _former, ...rest } = membership;
  if (placement === null) return rest;
  checkPlacement(placement, placedMembers(context), nodeNameOf(context.status.id));
  return { ...rest, placement };
}

function isSamePlacement(one: Placement | null, other: Placement | null): boolean {
  return one === null || other === null ? one === other : formatPlacement(one) === formatPlacement(other);
}

/** Returns one member for each node. A learner that replaces a voter is left out. */
function placedMembers({ status, roster, isUp }: MembershipContext): readonly PlacedMember[] {
  const { voters, learners } = status.membership;
  const replicas = learners.filter((id) => !voters.map(nodeNameOf).includes(nodeNameOf(id)));
  return [...voters, ...replicas].toSorted().map((id) => ({
    id: nodeNameOf(id),
    zone: zoneOf({ roster }, id),
    isVoter: voters.includes(id),
    isConnected: isUp(id),
  }));
}

/**
 * Returns a membership that lists the node as invited, which allows it to join. A node that wants to join
 * sends a join request every second; its first request after the invitation makes it a learner.
 */
function planInvitation(
  { id: name, isReplica }: ChangeOfType<'add'>,
  membership: Membership,
  { numberOf }: MembershipContext,
): Membership {
  const { invited = [], placement } = membership;
  const isInvited = invited.includes(name);
  const { name: present, registration } = findMember(name, membership);
  if (isReplica && placement !== undefined) throw placementDecides();
  if (!isInvited && (present !== null || registration !== null)) {
    throw invalidArgumentError(`${name} is already a member; to re-add it, remove it first`);
  }
  if (!isInvited) checkRoom(membership);
  const next = isInvited ? membership : { ...membership, invited: [...invited, name].toSorted() };
  if (!isReplica) return next;
  return replaceRegistration(next, registration, { number: numberOf(name), name, peerUrls: [], isReplica });
}

function checkRoom(membership: Membership): void {
  const unnamed = (membership.registrations ?? []).filter(({ name }) => name === null);
  if (nodeNamesOf(membership).size + unnamed.length >= MAX_MEMBERS) {
    throw invalidArgumentError(`a cluster can have at most ${MAX_MEMBERS} members`);
  }
}

function planRemoval(
  { name, registration }: FoundMember,
  present: Membership,
  context: MembershipContext,
): Membership {
  const membership = replaceRegistration(present, registration, null);
  if (name === null) return membership;
  if (membership.placement !== undefined) checkRemoval(name, membership.placement, placedMembers(context));
  const voters = membership.voters.filter((id) => nodeNameOf(id) !== name);
  const learners = membership.learners.filter((id) => nodeNameOf(id) !== name);
  if (voters.length < membership.voters.length && 2 * voters.filter(context.isUp).length <= voters.length) {
    const left =
      voters.length === 0
        ? 'no voters would remain'
        : `too few of ${voters.map(nodeNameOf).join(', ')} are up`;
    throw rejection('noMajority', `removing ${name} would cause quorum loss: ${left}`, 'NO_QUORUM');
  }
  const removed = [...(membership.removed ?? []).filter((each) => each !== name), name].slice(
    -MAX_REMOVED_NAMES,
  );
  return { ...membership, voters, learners, removed, ...withoutInvitation(membership, name) };
}

function planPromotion(id: string, membership: Membership, { isCaughtUp }: MembershipContext): Membership {
  const { name, registration } = requireMember(id, membership);
  if (membership.placement !== undefined) throw placementDecides();
  const replica = membership.learners.find((each) => nodeNameOf(each) === name);
  const notYet = (state: string): QuorateError =>
    rejection('notCaughtUp', `cannot promote ${name ?? id} yet: it ${state}`, 'CONFLICT');
  if (replica === undefined) throw notYet('has not joined');
  if (registration?.isReplica !== true) {
    throw rejection(
      'notReplica',
      `${name} was not added as a replica: it is promoted automatically once it catches up`,
    );
  }
  if (!isCaughtUp(replica)) throw notYet('is not connected to the leader, or has not caught up');
  return withVoters(membership, [...membership.voters, replica]);
}

function placementDecides(): QuorateError {
  return rejection(
    'placed',
    'voters are managed by the placement policy; change it with quorate placement set',
  );
}

/**
 * The members dial the new address too. A node that still runs at the old one reports that
 * (moved-members.ts).
 */
function planUpdate(
  change: ChangeOfType<'update'>,
  membership: Membership,
  context: MembershipContext,
): Membership {
  const found = requireMember(change.id, membership);
  const { name, registration } = found;
  const { peerUrls } = change;
  const address = addressFromPeerUrl(peerUrls[0] ?? '') ?? '';
  checkAddressesAreFree(change, found, membership);
  if (name !== null && !isReachable(address, addressesExcept(name, context.roster))) {
    throw rejection('invalidAddress', `the other members cannot reach ${name} at ${address}`);
  }
  const roster = context.roster.map((each) =>
    nodeNameOf(each.id) === name && !hasAddress(change, each.address) ? { ...each, address } : each,
  );
  const before = registration ?? { number: context.numberOf(change.id), name, isReplica: false };
  return replaceRegistration({ ...membership, roster }, registration, { ...before, peerUrls });
}

function checkAddressesAreFree(
  wanted: Pick<Registration, 'peerUrls'>,
  own: FoundMember,
  { roster = [], registrations = [] }: Membership,
): void {
  const addressOf = (name: string | null): string | undefined =>
    roster.find(({ id }) => nodeNameOf(id) === name)?.address;
  // The URLs of a member that has moved since are free again.
  const registered = registrations.filter((each) => {
    const address = addressOf(each.name);
    return each !== own.registration && (address === undefined || hasAddress(each, address));
  });
  const taken = [
    ...addressesExcept(own.name ?? '', roster),
    ...registered.flatMap(({ peerUrls }) => peerUrls.flatMap((url) => addressFromPeerUrl(url) ?? [])),
  ].find((address) => hasAddress(wanted, address));
  if (taken !== undefined) {
    throw rejection('addressInUse', `peer address ${taken} is already used by another member`);
  }
}

function replaceRegistration(
  membership: Membership,
  former: Registration | null,
  next: Registration | null,
): Membership {
  const others = (membership.registrations ?? []).filter((each) => each !== former);
  return withMemberRegistrations(membership, next === null ? others : [...others, next]);
}

function rejection(
  reason: MemberRejection,
  message: string,
  code: ErrorCode = 'INVALID_ARGUMENT',
): QuorateError {
  return new QuorateError(code, message, { details: { reason } });
}
