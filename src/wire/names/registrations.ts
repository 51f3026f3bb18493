/** Reads the registrations of a membership, and the peer URLs in them. */
import type { Membership, Registration } from '../../raft/contract/membership.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import { nodeNameOf } from './member-id.ts';

export const MAX_PEER_URLS = 4;

/** Printable ASCII that fits a string of the log (log/membership-codec.ts). */
const STORABLE = /^[!-~]{1,255}$/u;
const PEER_URL = /^https?:\/\/(?:[^/?#@]*@)?([^/?#@]+:\d+)(?:[?#].*)?$/u;
const NUMBER = /^[1-9a-f][0-9a-f]{0,15}$/u;

/**
 * Returns the `host:port` of a URL such as `http://10.0.0.4:2380`, in lower case; null if it has another
 * form.
 */
export function addressFromPeerUrl(url: string): string | null {
  return STORABLE.test(url) ? (PEER_URL.exec(url)?.[1]?.toLowerCase() ?? null) : null;
}

/** Whether one of the URLs has this `host:port`. Host names are compared as text, and are not resolved. */
export function hasAddress({ peerUrls }: Pick<Registration, 'peerUrls'>, address: string): boolean {
  return peerUrls.some((url) => addressFromPeerUrl(url) === address.toLowerCase());
}

/** Returns the registration that a node with this peer address may claim. */
export function findUnclaimedRegistration(
  { registrations = [] }: Membership,
  address: string,
): Registration | undefined {
  return registrations.find((each) => each.name === null && hasAddress(each, address));
}

/** Whether the member was added as a replica and has not had a vote since. */
export function awaitsPromotion({ registrations = [] }: Membership, id: MemberId): boolean {
  return registrations.some(({ name, isReplica }) => isReplica && name === nodeNameOf(id));
}

/** Whether the member, if it has no vote, is a replica: it does not become a voter merely by catching up. */
export function canRemainNonVoter(membership: Membership, id: MemberId): boolean {
  return membership.placement !== undefined || awaitsPromotion(membership, id);
}

export function mayHaveReplicas({ placement, registrations = [] }: Membership): boolean {
  return placement !== undefined || registrations.some(({ isReplica }) => isReplica);
}

/** Returns the membership with these registrations, in the form that the codecs expect. */
export function withMemberRegistrations(membership: Membership, all: readonly Registration[]): Membership {
  const { registrations: _former, ...rest } = membership;
  if (all.length === 0) return rest;
  return { ...rest, registrations: all.toSorted((one, other) => (one.number < other.number ? -1 : 1)) };
}

/**
 * Whether decoded registrations are in order, and each has a name or an address that no other one has
 * claimed.
 */
export function areWellFormedRegistrations(all: readonly Registration[]): boolean {
  const names = all.flatMap(({ name }) => name ?? []);
  return (
    new Set(names).size === names.length &&
    all.every(
      ({ number, name, peerUrls }, at) =>
        NUMBER.test(number) &&
        number > (all[at - 1]?.number ?? '') &&
        (name === null ? peerUrls.length > 0 : name !== '') &&
        peerUrls.length <= MAX_PEER_URLS &&
        peerUrls.every((url) => addressFromPeerUrl(url) !== null),
    )
  );
}
