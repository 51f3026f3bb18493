/**
 * The binary format of a cluster membership in a log entry. Counts are 2 bytes, big-endian. Strings are UTF-8
 * with a 1-byte length prefix.
 *
 *   voters, outgoing, learners    each a count, then ids in ascending order; outgoing is the old voters (Raft §6)
 *   roster                        a count, then the id and address of each member, ascending by id
 *   invited                       a count, then the names of nodes that may join, in ascending order
 *   feature level                 2 bytes: the version of the formats that the cluster uses
 *   zones                         the zone of each member of the roster; an empty string if it has none
 *   placement                     a count, then each zone and its number of voters (1 byte), ascending by zone;
 *                                 a count, then the leader's zones; `replaceAfterMs` (4 bytes)
 *   registrations                 a count, then for each: its number; its name, or an empty string; 1 for a replica, else
 *                                 0 (1 byte); a count and its peer URLs. Ascending by number
 *   removed                       a count, then the names of removed nodes
 *
 * Parts at the end are omitted while they are not in use: the roster and the invited names until the first
 * membership change, and the feature level until it is first raised. If zones follow a level that was never
 * raised, it is 0. An unused placement or list of registrations before a later part is a count of 0.
 */
import type { MemberRecord, Membership, Placement, Registration } from '../../raft/contract/membership.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import { ByteReader } from '../bytes/byte-reader.ts';
import { encoder, strictDecoder } from '../bytes/text-coders.ts';
import { asMemberId } from '../names/member-id.ts';
import { areWellFormedRegistrations } from '../names/registrations.ts';

export function encodeMembership(membership: Membership): Uint8Array {
  const {
    voters,
    outgoing,
    learners,
    roster,
    invited = [],
    level,
    placement,
    registrations = [],
    removed = [],
  } = membership;
  const hasLists = registrations.length > 0 || removed.length > 0;
  const bytes: number[] = [];
  for (const ids of [voters, outgoing, learners]) writeStringList(bytes, ids.length, ids);
  if (roster === undefined) {
    if (invited.length > 0 || level !== undefined || placement !== undefined || hasLists) {
      throw new Error(
        'invitations, feature level, placement, registrations and removals require a member list',
      );
    }
    return Uint8Array.from(bytes);
  }
  const texts = roster.flatMap(({ id, address }) => [id, address]);
  writeStringList(bytes, roster.length, texts);
  writeStringList(bytes, invited.length, invited);
  const hasZones = usesZones(membership) || hasLists;
  if (level !== undefined || hasZones) writeUint16(bytes, level ?? 0);
  if (!hasZones) return Uint8Array.from(bytes);
  for (const { zone = null } of roster) writeOptionalText(bytes, zone);
  if (placement !== undefined) writePlacement(bytes, placement);
  else if (hasLists) writeUint16(bytes, 0);
  if (hasLists) writeRegistrations(bytes, registrations);
  if (removed.length > 0) writeStringList(bytes, removed.length, removed);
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

function writeRegistrations(bytes: number[], registrations: readonly Registration[]): void {
  writeUint16(bytes, registrations.length);
  for (const { number, name, isReplica, peerUrls } of registrations) {
    writeText(bytes, number);
    writeOptionalText(bytes, name);
    bytes.push(Number(isReplica));
    writeStringList(bytes, peerUrls.length, peerUrls);
  }
}

function writeOptionalText(bytes: number[], text: string | null): void {
  if (text === null) bytes.push(0);
  else writeText(bytes, text);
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
  if (encoded.length === 0 || encoded.length > 0xff) {
    throw new Error(`a name in a membership entry must have 1 to 255 bytes, not ${encoded.length}`);
  }
  bytes.push(encoded.length, ...encoded);
}

/** Decodes a membership. Returns null if `data` is malformed or has trailing bytes. */
export function decodeMembership(data: Uint8Array): Membership | null {
  const from = new ByteReader(data);
  const lists = { voters: readIds(from), outgoing: readIds(from), learners: readIds(from) };
  const membership = from.isComplete ? lists : { ...lists, ...readRosterAndRest(from) };
  if (!from.isComplete || !isWellFormed(membership)) return null;
  // The bytes differ if `data` has a part that is not in use, a text that is not UTF-8, or a flag above 1.
  const encoded = encodeMembership(membership);
  return encoded.length === data.length && encoded.every((byte, at) => byte === data[at]) ? membership : null;
}

function readRosterAndRest(from: ByteReader): Omit<Membership, 'voters' | 'outgoing' | 'learners'> {
  const addresses = readMemberAddresses(from);
  const invited = readList(from, () => readText(from));
  const level = from.isComplete ? 0 : from.uint16();
  const roster = from.isComplete
    ? addresses
    : addresses.map(({ id, address }) => memberRecord(id, address, readText(from) || null));
  const placement = from.isComplete ? null : readPlacement(from);
  const registrations = from.isComplete ? [] : readList(from, () => readRegistration(from));
  const removed = from.isComplete ? [] : readList(from, () => readText(from));
  return {
    roster,
    ...(invited.length === 0 ? {} : { invited }),
    ...(level === 0 ? {} : { level }),
    ...(placement === null ? {} : { placement }),
    ...(registrations.length === 0 ? {} : { registrations }),
    ...(removed.length === 0 ? {} : { removed }),
  };
}

function readPlacement(from: ByteReader): Placement | null {
  const voters = readList(from, () => ({ zone: readText(from), count: from.byte() }));
  if (voters.length === 0) return null;
  return { voters, leaderZones: readList(from, () => readText(from)), replaceAfterMs: from.uint32() };
}

function readRegistration(from: ByteReader): Registration {
  const number = readText(from);
  const name = readText(from) || null;
  const isReplica = from.byte() === 1;
  return { number, name, peerUrls: readList(from, () => readText(from)), isReplica };
}

function isWellFormed({
  voters,
  outgoing,
  learners,
  roster = [],
  invited = [],
  placement,
  registrations = [],
  removed = [],
}: Membership): boolean {
  return (
    voters.length > 0 &&
    [voters, outgoing, learners, roster.map(({ id }) => id), invited].every(isAscending) &&
    roster.every(({ address }) => address !== '') &&
    !removed.includes('') &&
    !learners.some((id) => voters.includes(id)) &&
    areWellFormedRegistrations(registrations) &&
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

/**
 * Reads a length-prefixed string. Returns '' if it is truncated or not UTF-8; `decodeMembership` rejects ''.
 */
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
