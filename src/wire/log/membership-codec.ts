/**
 * The binary format of a cluster membership in a log entry. Counts are 2 bytes, big-endian. Strings are UTF-8 with a
 * 1-byte length prefix.
 *
 *   voters, outgoing, learners    each a count, then ids in ascending order; outgoing is the old voters (Raft §6)
 *   roster                        a count, then the id and address of each member, ascending by id
 *   invited                       a count, then the names of nodes that may join, in ascending order
 *   feature level                 2 bytes: the version of the formats that the cluster uses
 *
 * The roster and the invited names are omitted until the first membership change. The feature level is omitted until it
 * is first raised.
 */
import type { MemberRecord, Membership } from '../../raft/contract/membership.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import { ByteReader } from '../bytes/byte-reader.ts';
import { asMemberId } from '../names/member-id.ts';
import { encoder, strictDecoder } from '../bytes/text-coders.ts';

export function encodeMembership({
  voters,
  outgoing,
  learners,
  roster,
  invited = [],
  level,
}: Membership): Uint8Array {
  const bytes: number[] = [];
  for (const ids of [voters, outgoing, learners]) writeStringList(bytes, ids.length, ids);
  if (roster === undefined) {
    if (invited.length > 0 || level !== undefined)
      throw new Error('a membership without a roster cannot store invited names or a feature level');
    return Uint8Array.from(bytes);
  }
  const texts = roster.flatMap(({ id, address }) => [id, address]);
  writeStringList(bytes, roster.length, texts);
  writeStringList(bytes, invited.length, invited);
  if (level !== undefined) bytes.push(level >>> 8, level & 0xff);
  return Uint8Array.from(bytes);
}

function writeStringList(bytes: number[], count: number, texts: readonly string[]): void {
  bytes.push(count >>> 8, count & 0xff);
  for (const text of texts) {
    const encoded = encoder.encode(text);
    if (encoded.length === 0 || encoded.length > 0xff)
      throw new Error(`a name in a membership entry must have 1 to 255 bytes, not ${encoded.length}`);
    bytes.push(encoded.length, ...encoded);
  }
}

/** Decodes a membership. Returns null if `data` is malformed or has trailing bytes. */
export function decodeMembership(data: Uint8Array): Membership | null {
  const from = new ByteReader(data);
  const lists = { voters: readIds(from), outgoing: readIds(from), learners: readIds(from) };
  const roster = from.isComplete ? undefined : readMemberAddresses(from);
  const invited = roster === undefined ? [] : readList(from, () => readText(from));
  const level = from.isComplete ? undefined : from.uint16();
  if (!from.isComplete || lists.voters.length === 0) return null;
  const ids = [lists.voters, lists.outgoing, lists.learners, roster?.map(({ id }) => id) ?? [], invited];
  if (roster?.some(({ address }) => address === '') === true) return null;
  if (!ids.every(isAscending) || lists.learners.some((id) => lists.voters.includes(id))) return null;
  if (roster === undefined) return lists;
  return {
    ...lists,
    roster,
    ...(invited.length === 0 ? {} : { invited }),
    ...(level === undefined ? {} : { level }),
  };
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
