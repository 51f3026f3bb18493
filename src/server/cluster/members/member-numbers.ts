/**
 * The 64-bit numbers by which clients of etcd know the members. They are written in hex, as `etcdctl` prints
 * them.
 */
import { createHash } from 'node:crypto';

import type { Registration } from '../../../raft/contract/membership.ts';

/** What the numbers of the members are derived from. */
export interface MemberNumberInputs {
  readonly clusterId: string | null;
  readonly registrations?: readonly Registration[] | undefined;
}

/** Returns the number of a node: that of its registration, or else a hash of its name. */
export function memberNumberOf(name: string, { clusterId, registrations = [] }: MemberNumberInputs): string {
  const registered = registrations.find((each) => each.name === name);
  return registered?.number ?? hashToUint64(`${clusterId} ${name}`).toString(16);
}

/** Returns the number for a new registration, from 8 random bytes. It is never 0. */
export function newMemberNumber(random: Uint8Array): string {
  return (Buffer.from(random).readBigUInt64BE() | 1n).toString(16);
}

export function hashToUint64(text: string): bigint {
  return createHash('sha256').update(text).digest().readBigUInt64BE();
}
