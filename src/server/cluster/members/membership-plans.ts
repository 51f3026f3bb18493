/**
 * Calculates the next membership for a node that asks to join, or that reports another address, zone or
 * feature level. Pure functions.
 */

import type { Millis } from '../../../base/clock.ts';
import { shellQuote } from '../../../base/printable.ts';
import type { MemberRecord, Membership } from '../../../raft/contract/membership.ts';
import type { MemberId } from '../../../raft/contract/types.ts';
import { membersOf } from '../../../raft/members/quorum.ts';
import type { RaftStatus } from '../../../raft/status.ts';
import { memberRecord } from '../../../wire/log/membership-codec.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import { findUnclaimedRegistration, withMemberRegistrations } from '../../../wire/names/registrations.ts';
import { zoneOf } from '../../../wire/names/zones.ts';
import { INITIAL_FEATURE_LEVEL } from '../../../wire/versions.ts';
import { isReachable } from './moved-members.ts';
import type { SupportedFeatureLevels } from './supported-feature-levels.ts';

export interface JoiningNode extends MemberRecord {
  /**
   * If the joining node reports that it has lost its data directory, its previous member id; otherwise null.
   */
  readonly replaces: MemberId | null;
}

export interface MembershipContext {
  readonly status: Pick<RaftStatus, 'id' | 'membership' | 'leader' | 'role' | 'mayReconfigure'>;
  /** The id, peer address and zone of each current member. */
  readonly roster: readonly MemberRecord[];
  readonly isUp: (id: MemberId) => boolean;
  /** How long the member has not been connected to this node. */
  readonly disconnectedMs: (id: MemberId) => Millis;
  /** Whether the member responds, and has the entries that were committed a moment ago. */
  readonly isCaughtUp: (id: MemberId) => boolean;
  /** Returns the number of a node that has no registration (member-numbers.ts). */
  readonly numberOf: (name: string) => string;
}

/**
 * A member must be disconnected for this long before a node with the same name and a new data directory may
 * replace it. A node that merely restarts is back sooner, with its data. Safety does not depend on this
 * value.
 */
const REPLACE_AFTER_MS: Millis = 5_000;

export function nodeNamesOf({ voters, learners, invited: names = [] }: Membership): ReadonlySet<string> {
  return new Set([...[...voters, ...learners].map(nodeNameOf), ...names]);
}

export function withoutInvitation(
  { invited: names = [] }: Membership,
  name: string,
): Pick<Membership, 'invited'> {
  return { invited: names.filter((each) => each !== name) };
}

export function notAMemberMessage(name: string): string {
  return `${name} is not a member; to add it, run quorate member add ${shellQuote(name)}`;
}

/**
 * Returns a sentence for a node that may have been added with another address than it has; '' if none was.
 */
export function describeUnclaimedRegistrations({ registrations = [] }: Membership, address: string): string {
  return registrations.some(({ name }) => name === null)
    ? `. If it was added by peer address: no pending member matches its --peers address ${address}`
    : '';
}

/**
 * Returns a membership that adds the joining node as a learner, or a message that says why the node cannot
 * join now. The same entry gives the node's name to the registration with its address, so only one node can
 * claim that. placement/choose-voters.ts decides when the learner becomes a voter.
 */
export function planJoin(joiner: JoiningNode, context: MembershipContext): Membership | string {
  const { status, roster, isUp, disconnectedMs } = context;
  const { membership } = status;
  const name = nodeNameOf(joiner.id);
  const present = [...membership.voters, ...membership.learners].filter((id) => nodeNameOf(id) === name);
  if (present.includes(joiner.id)) return `${name} is being added`;
  const { invited = [], registrations = [] } = membership;
  // A node keeps its number. So one that is a member, or that has a registration, claims no other
  // registration.
  const mayClaim = present.length === 0 && !registrations.some((each) => each.name === name);
  const claimed = mayClaim ? findUnclaimedRegistration(membership, joiner.address) : undefined;
  if (present.length === 0 && claimed === undefined && !invited.includes(name)) {
    return notAMemberMessage(name) + describeUnclaimedRegistrations(membership, joiner.address);
  }
  if (present.some(isUp)) return `${name} is already running with another data directory`;
  if (present.some((id) => id !== joiner.replaces && disconnectedMs(id) < REPLACE_AFTER_MS)) {
    return `the previous ${name} may still reconnect; it will be replaced after ${REPLACE_AFTER_MS / 1_000} s`;
  }
  const { id, address, zone = null } = joiner;
  if (!isReachable(address, addressesExcept(name, roster))) {
    return `${name} advertises ${address}, which is unreachable from other hosts; set its address in --peers`;
  }
  if (!status.mayReconfigure) return 'another membership change is in progress';
  const others = membership.learners.filter((each) => nodeNameOf(each) !== name);
  return {
    ...withMemberRegistrations(
      membership,
      registrations.map((each) => (each === claimed ? { ...each, name } : each)),
    ),
    learners: [...others, id].toSorted(),
    roster: [...roster, memberRecord(id, address, zone)].toSorted((one, other) =>
      one.id < other.id ? -1 : 1,
    ),
    ...withoutInvitation(membership, name),
  };
}

/** Returns the known peer addresses of all nodes except `name`. */
export function addressesExcept(name: string, roster: readonly MemberRecord[]): readonly string[] {
  return roster.flatMap(({ id, address }) => (nodeNameOf(id) === name || address === '' ? [] : address));
}

/**
 * Returns a membership with the new address of a member that has moved. Returns null if the address is
 * unchanged or unreachable for the others, or if the membership cannot change now.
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

/**
 * Returns a membership with the zones that the members report. Returns null if it has them, or cannot change
 * now.
 */
export function planZoneUpdate({ status, roster }: MembershipContext): Membership | null {
  const { membership, mayReconfigure } = status;
  const isCurrent = roster.every(({ id, zone = null }) => zone === zoneOf(membership, id));
  return isCurrent || !mayReconfigure ? null : { ...membership, roster };
}

/**
 * Returns a membership with the highest feature level (format and protocol version) that all members support,
 * which is `lowestLevel` while that is unknown. Returns null if the level cannot be raised now.
 */
export function planFeatureLevelUpgrade(
  { status }: MembershipContext,
  supported: Pick<SupportedFeatureLevels, 'highestCommonLevel'>,
  lowestLevel = INITIAL_FEATURE_LEVEL,
): Membership | null {
  const { membership, mayReconfigure } = status;
  const level = supported.highestCommonLevel(membersOf(membership), status.id) ?? lowestLevel;
  if (level <= (membership.level ?? INITIAL_FEATURE_LEVEL) || !mayReconfigure) return null;
  // The formats need a roster before a level. With addresses in it, copies of the directories would dial the
  // originals, whatever their `--peers` say.
  return { ...membership, roster: membership.roster ?? [], level };
}
