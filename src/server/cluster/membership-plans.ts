/**
 * Calculates the next membership for a request to add or remove a node or to set the placement, or for a node that
 * asks to join. Pure functions.
 */
import type { MemberRecord, Membership, Placement } from '../../raft/contract/membership.ts';
import { membersOf } from '../../raft/members/quorum.ts';
import type { RaftStatus } from '../../raft/status.ts';
import type { MemberId, Millis } from '../../raft/contract/types.ts';
import { QuorateError } from '../../wire/errors.ts';
import { memberRecord } from '../../wire/log/membership-codec.ts';
import { formatPlacement, zoneOf } from '../../wire/names/zones.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import { INITIAL_FEATURE_LEVEL } from '../../wire/versions.ts';
import { address as addressKind, MAX_MEMBERS, name as nameKind } from '../config/setting-kinds.ts';
import { checkPlacement, checkRemoval, type PlacedMember } from '../placement/check-placement.ts';
import type { SupportedLevels } from './supported-levels.ts';
import { isReachable } from './moved-members.ts';

export type MemberChange =
  /** `id` is the name of the node. */
  | { readonly type: 'add' | 'remove'; readonly id: string }
  /** Sets the placement, or clears it. The voters follow later (leader/placement-keeper.ts). */
  | { readonly type: 'place'; readonly placement: Placement | null };

/** Describes a change for the audit trail and for traces. */
export function describeMemberChange(change: MemberChange): string {
  if (change.type !== 'place') return `${change.type} ${change.id}`;
  return change.placement === null ? 'clear the placement' : `place ${formatPlacement(change.placement)}`;
}

export interface JoiningNode extends MemberRecord {
  /** If the joining node reports that it has lost its data directory, its previous member id; otherwise null. */
  readonly replaces: MemberId | null;
}

export interface MembershipContext {
  readonly status: Pick<RaftStatus, 'id' | 'membership' | 'leader' | 'role' | 'mayReconfigure'>;
  /** The id, peer address and zone of each current member. */
  readonly roster: readonly MemberRecord[];
  readonly isUp: (id: MemberId) => boolean;
  /** How long the member has not been connected to this node. */
  readonly disconnectedMs: (id: MemberId) => Millis;
}

/**
 * A member must be disconnected for this long before a node with the same name and a new data directory may replace it.
 * A node that merely restarts is back sooner, with its data. Safety does not depend on this value.
 */
const REPLACE_AFTER_MS: Millis = 5_000;

/**
 * Returns the membership to propose, or null if nothing has to change. Throws INVALID_ARGUMENT, CONFLICT, NO_QUORUM
 * or UNAVAILABLE.
 */
export function planMemberChange(change: MemberChange, context: MembershipContext): Membership | null {
  const { status } = context;
  if (status.role !== 'leader') {
    const leader = status.leader === null ? 'there is none now' : nodeNameOf(status.leader);
    throw new QuorateError('NO_QUORUM', `only the leader can change members: ${leader}`);
  }
  const next = planChange(change, context);
  if (next === null) return null;
  if (!status.mayReconfigure)
    throw new QuorateError('CONFLICT', 'another change of members is in progress; try again when it is done');
  return next;
}

function planChange(change: MemberChange, context: MembershipContext): Membership | null {
  switch (change.type) {
    case 'add':
      return planInvitation(change.id, context);
    case 'remove':
      return planRemoval(change.id, context);
    case 'place':
      return planPlacement(change.placement, context);
  }
}

function planPlacement(placement: Placement | null, context: MembershipContext): Membership | null {
  const { status, roster } = context;
  const { placement: present = null, ...rest } = status.membership;
  if (isSamePlacement(placement, present)) return null;
  if (placement === null) return { ...rest, roster };
  checkPlacement(placement, placedMembers(context), nodeNameOf(status.id));
  return { ...rest, roster, placement };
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
 * Returns a membership that lists the node `name` as invited, which allows that node to join. Returns null if the node
 * is already a member or already invited. A node that wants to join sends a join request every second; its first
 * request after the invitation makes it a learner.
 */
function planInvitation(name: string, { status, roster }: MembershipContext): Membership | null {
  const { membership } = status;
  const names = nodeNamesOf(membership);
  if (names.has(name)) return null;
  const valid = nameKind.parse(name);
  if (!valid.ok) throw new QuorateError('INVALID_ARGUMENT', `"${name}" is an invalid node id: ${valid.rule}`);
  if (names.size >= MAX_MEMBERS)
    throw new QuorateError('INVALID_ARGUMENT', `a cluster has at most ${MAX_MEMBERS} members`);
  return { ...membership, roster, invited: [...(membership.invited ?? []), name].toSorted() };
}

export function nodeNamesOf({ voters, learners, invited: names = [] }: Membership): ReadonlySet<string> {
  return new Set([...[...voters, ...learners].map(nodeNameOf), ...names]);
}

/** Whether a membership is as the wish asks. A voter is removed only once the joint membership has ended. */
export function isChangeApplied(change: MemberChange, membership: Membership): boolean {
  if (change.type === 'place') return isSamePlacement(change.placement, membership.placement ?? null);
  const { type, id } = change;
  if (nodeNamesOf(membership).has(id)) return type === 'add';
  return type === 'remove' && !membership.outgoing.some((each) => nodeNameOf(each) === id);
}

function planRemoval(name: string, context: MembershipContext): Membership | null {
  const { status, roster, isUp } = context;
  const { membership } = status;
  if (!nodeNamesOf(membership).has(name)) return null;
  if (membership.placement !== undefined) checkRemoval(name, membership.placement, placedMembers(context));
  const voters = membership.voters.filter((id) => nodeNameOf(id) !== name);
  const learners = membership.learners.filter((id) => nodeNameOf(id) !== name);
  if (voters.length < membership.voters.length && 2 * voters.filter(isUp).length <= voters.length) {
    const left =
      voters.length === 0
        ? 'no voter would be left'
        : `too few of ${voters.map(nodeNameOf).join(', ')} are up`;
    throw new QuorateError('NO_QUORUM', `without ${name} there would be no majority: ${left}`);
  }
  return { ...membership, voters, learners, roster, ...withoutInvitation(membership, name) };
}

function withoutInvitation({ invited: names = [] }: Membership, name: string): Pick<Membership, 'invited'> {
  return { invited: names.filter((each) => each !== name) };
}

export function notAMemberMessage(name: string): string {
  return `${name} is not a member; to add it, run quorate member add ${name}`;
}

/**
 * Returns a membership that adds the joining node as a learner, or a message that says why the node cannot join now.
 * placement/choose-voters.ts decides when the learner becomes a voter.
 */
export function planJoin(joiner: JoiningNode, context: MembershipContext): Membership | string {
  const { status, roster, isUp, disconnectedMs } = context;
  const { membership } = status;
  const name = nodeNameOf(joiner.id);
  const present = [...membership.voters, ...membership.learners].filter((id) => nodeNameOf(id) === name);
  if (present.includes(joiner.id)) return `${name} is being added`;
  if (present.length === 0 && membership.invited?.includes(name) !== true) return notAMemberMessage(name);
  if (present.some(isUp)) return `${name} is already running with another data directory`;
  if (present.some((id) => id !== joiner.replaces && disconnectedMs(id) < REPLACE_AFTER_MS))
    return `the former ${name} may come back with its data; it is replaced after ${REPLACE_AFTER_MS / 1_000} s`;
  const { id, address, zone = null } = joiner;
  if (!isReachable(address, addressesExcept(name, roster)))
    return `${name} reports the address ${address}, which other machines cannot reach; set its address in --peers`;
  if (!status.mayReconfigure) return 'another change of members is in progress';
  const others = membership.learners.filter((each) => nodeNameOf(each) !== name);
  return {
    ...membership,
    learners: [...others, id].toSorted(),
    roster: [...roster, memberRecord(id, address, zone)].toSorted((one, other) =>
      one.id < other.id ? -1 : 1,
    ),
    ...withoutInvitation(membership, name),
  };
}

/** Returns the known peer addresses of all nodes except `name`. */
function addressesExcept(name: string, roster: readonly MemberRecord[]): readonly string[] {
  return roster.flatMap(({ id, address }) => (nodeNameOf(id) === name || address === '' ? [] : address));
}

/**
 * Returns a membership with the new address of a member that has moved. Returns null if the address is unchanged or
 * unreachable for the others, or if the membership cannot change now.
 */
export function planAddressChange(
  { id, address }: MemberRecord,
  { status, roster }: MembershipContext,
): Membership | null {
  const known = roster.find((each) => each.id === id);
  if (known === undefined || known.address === address || !status.mayReconfigure) return null;
  if (!isReachable(address, addressesExcept(nodeNameOf(id), roster))) return null;
  return {
    ...status.membership,
    roster: roster.map((each) => (each === known ? { ...known, address } : each)),
  };
}

/** Returns a membership with the zones that the members report. Returns null if it has them, or cannot change now. */
export function planZoneUpdate({ status, roster }: MembershipContext): Membership | null {
  const { membership, mayReconfigure } = status;
  const isCurrent = roster.every(({ id, zone = null }) => zone === zoneOf(membership, id));
  return isCurrent || !mayReconfigure ? null : { ...membership, roster };
}

/**
 * Returns a membership with the highest feature level (format and protocol version) that all members support. Returns
 * null if the level cannot be raised now.
 */
export function planLevelUpgrade(
  { status, roster }: MembershipContext,
  supported: Pick<SupportedLevels, 'highestCommonLevel'>,
): Membership | null {
  const { membership, mayReconfigure } = status;
  const level = supported.highestCommonLevel(membersOf(membership), status.id);
  if (level === null || level <= (membership.level ?? INITIAL_FEATURE_LEVEL) || !mayReconfigure) return null;
  return { ...membership, roster, level };
}

/** The longest address that the log can store (membership-codec.ts). */
const MAX_ADDRESS_BYTES = 255;

/** Checks an address before it is written to the log, because any process that reaches the peer port can send one. */
export function isAddress(text: string): boolean {
  const parsed = addressKind.parse(text);
  const isPlain = parsed.ok && addressKind.show(parsed.value) === text && text.length <= MAX_ADDRESS_BYTES;
  // `node.1` looks like a host name, but is not valid in a URL, so opening a WebSocket to it throws. With that address
  // in the log, every node that dials it would fail at each start.
  return isPlain && URL.canParse(`ws://${text}`);
}
