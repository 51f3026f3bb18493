/**
 * The binary format of a cluster membership in a log entry. Counts are 2 bytes, big-endian. Strings are UTF-8 with a
 * 1-byte length prefix.
 *
 *   voters, outgoing, learners    each a count, then ids in ascending order; outgoing is the old voters (Raft §6)
 *   roster                        a count, then the id and address of each member, ascending by id
 *   invited                       a count, then the names of nodes that may join, in ascending order
 *   feature level                 2 bytes: the version of the formats that the cluster uses
 *   zones                         the zone of each member of the roster; an empty string if it has none
 *   placement                     a count, then each zone and its number of voters (1 byte), ascending by zone;
 *                                 a count, then the leader's zones; `replaceAfterMs` (4 bytes)
 *
 * Parts at the end are omitted while they are not in use: the roster and the invited names until the first membership
 * change, and the feature level until it is first raised. If zones follow a level that was never raised, it is 0.
 */
import type { MemberRecord, Membership, Placement } from '../../raft/contract/membership.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import { ByteReader } from '../bytes/byte-reader.ts';
import { asMemberId } from '../names/member-id.ts';
import { encoder, strictDecoder } from '../bytes/text-coders.ts';

export function encodeMembership(membership: Membership): Uint8Array {
  const { voters, outgoing, learners, roster, invited = [], level, placement } = membership;
  const bytes: number[] = [];
  for (const ids of [voters, outgoing, learners]) writeStringList(bytes, ids.length, ids);
  if (roster === undefined) {
    if (invited.length > 0 || level !== undefined || placement !== undefined)
      throw new Error(
        'a membership without a roster cannot store invited names, a feature level or a placement',
      );
    return Uint8Array.from(bytes);
  }
  const texts = roster.flatMap(({ id, address }) => [id, address]);
  writeStringList(bytes, roster.length, texts);
  writeStringList(bytes, invited.length, invited);
  if (level !== undefined || usesZones(membership)) writeUint16(bytes, level ?? 0);
  if (!usesZones(membership)) return Uint8Array.from(bytes);
  for (const { zone } of roster) {
    if (zone === undefined) bytes.push(0);
    else writeText(bytes, zone);
  }
  if (placement !== undefined) writePlacement(bytes, placement);
  return Uint8Array.from(bytes);
}

/** Whether the membership has a placement, or a member with a zone. */
export function usesZones({ roster = [], placement }: Membership): boolean {
  return placement !== undefined || roster.some(({ zone }) => zone !== undefined);
}

/** Returns the record of a member. `zone` is null if it has none. */
export function memberRecord(id: MemberId, address: string, zone: string | null): MemberRecord {
  return zone === null ? { id, address } : { id, address, zone };
}

/** Whether a decoded placement has voters, and lists each of their zones once and in order. */
export function isWellFormedPlacement({ voters, leaderZones, replaceAfterMs }: Placement): boolean {
  return (
    voters.length > 0 &&
    isAscending(voters.map(({ zone }) => zone)) &&
    voters.every(({ count }) => count >= 1 && count <= 0xff) &&
    !leaderZones.includes('') &&
    replaceAfterMs < 2 ** 32
  );
}

function writePlacement(bytes: number[], { voters, leaderZones, replaceAfterMs }: Placement): void {
  writeUint16(bytes, voters.length);
  for (const { zone, count } of voters) {
    writeText(bytes, zone);
    bytes.push(count);
  }
  writeStringList(bytes, leaderZones.length, leaderZones);
  writeUint16(bytes, replaceAfterMs >>> 16);
  writeUint16(bytes, replaceAfterMs & 0xffff);
}

function writeUint16(bytes: number[], value: number): void {
  bytes.push(value >>> 8, value & 0xff);
}

function writeStringList(bytes: number[], count: number, texts: readonly string[]): void {
  writeUint16(bytes, count);
  for (const text of texts) writeText(bytes, text);
}

function writeText(bytes: number[], text: string): void {
  const encoded = encoder.encode(text);
  if (encoded.length === 0 || encoded.length > 0xff)
    throw new Error(`a name in a membership entry must have 1 to 255 bytes, not ${encoded.length}`);
  bytes.push(encoded.length, ...encoded);
}

/** Decodes a membership. Returns null if `data` is malformed or has trailing bytes. */
export function decodeMembership(data: Uint8Array): Membership | null {
  const from = new ByteReader(data);
  const lists = { voters: readIds(from), outgoing: readIds(from), learners: readIds(from) };
  const membership = from.isComplete ? lists : { ...lists, ...readRosterAndRest(from) };
  if (!from.isComplete || !isWellFormed(membership)) return null;
  // The lengths differ if `data` has a part that is not in use, or a zone that is not UTF-8.
  return encodeMembership(membership).length === data.length ? membership : null;
}

function readRosterAndRest(from: ByteReader): Omit<Membership, 'voters' | 'outgoing' | 'learners'> {
  const addresses = readMemberAddresses(from);
  const invited = readList(from, () => readText(from));
  const level = from.isComplete ? 0 : from.uint16();
  const roster = from.isComplete
    ? addresses
    : addresses.map(({ id, address }) => memberRecord(id, address, readText(from) || null));
  return {
    roster,
    ...(invited.length === 0 ? {} : { invited }),
    ...(level === 0 ? {} : { level }),
    ...(from.isComplete ? {} : { placement: readPlacement(from) }),
  };
}

function readPlacement(from: ByteReader): Placement {
  return {
    voters: readList(from, () => ({ zone: readText(from), count: from.byte() })),
    leaderZones: readList(from, () => readText(from)),
    replaceAfterMs: from.uint32(),
  };
}

function isWellFormed({
  voters,
  outgoing,
  learners,
  roster = [],
  invited = [],
  placement,
}: Membership): boolean {
  return (
    voters.length > 0 &&
    [voters, outgoing, learners, roster.map(({ id }) => id), invited].every(isAscending) &&
    roster.every(({ address }) => address !== '') &&
    !learners.some((id) => voters.includes(id)) &&
    (placement === undefined || isWellFormedPlacement(placement))
  );
}

function readIds(from: ByteReader): readonly MemberId[] {
  return readList(from, () => readId(from));
}

function readMemberAddresses(from: ByteReader): readonly MemberRecord[] {
  return readList(from, () => ({ id: readId(from), address: readText(from) }));
}

/** Reads a 2-byte count and that many items. Stops at the end of the input, even if the count is larger. */
function readList<T>(from: ByteReader, read: () => T): readonly T[] {
  const items: T[] = [];
  for (let left = from.uint16(); left > 0 && !from.isTruncated; left -= 1) items.push(read());
  return items;
}

/** Reads a member id without validating its form, which was checked before the entry was appended. */
function readId(from: ByteReader): MemberId {
  return asMemberId(readText(from));
}

/** Reads a length-prefixed string. Returns '' if it is truncated or not UTF-8; `decodeMembership` rejects ''. */
function readText(from: ByteReader): string {
  try {
    return strictDecoder.decode(from.bytes8());
  } catch {
    return '';
  }
}

/** Whether the names are strictly ascending and none is empty. */
function isAscending(ids: readonly string[]): boolean {
  return ids.every((id, index) => id > (ids[index - 1] ?? ''));
}
