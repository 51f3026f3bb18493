/**
 * The binary format of log entries. It is the same on disk and between nodes, so an entry is encoded only
 * once. Entries are concatenated without separators, and numbers are big-endian. The disk block or message
 * that contains the entries adds its own version and checksum.
 *
 *   offset 0   kind    1 byte: 1 command, 2 no-op, 3 membership
 *          1   index   8 bytes
 *          9   term    8 bytes
 *         17   length  4 bytes
 *         21   data    a command's opaque bytes; a no-op's term id in 4 bytes; or a membership (membership-codec.ts)
 *
 * Decoding never copies: the `data` of a command is a view of the input. The decoder never throws, and its
 * allocations are proportional to the input's size. It returns null unless the bytes are a contiguous run of
 * log entries.
 */

import { sumBy } from '../../base/sum.ts';
import type { Entry } from '../../raft/contract/entry.ts';
import { allocateUnsafe } from '../bytes/allocate.ts';
import { getUint53, setUint53 } from '../bytes/uint53.ts';
import { decodeMembership, encodeMembership } from './membership-codec.ts';

export const ENTRY_HEADER_BYTES = 21;
const TERM_ID_BYTES = 4;

const KIND = { command: 1, noop: 2, membership: 3 } as const satisfies Record<Entry['kind'], number>;

export function encodedEntryBytes(entry: Entry): number {
  return ENTRY_HEADER_BYTES + payloadOf(entry).length;
}

export function encodedEntriesBytes(entries: readonly Entry[]): number {
  return sumBy(entries, encodedEntryBytes);
}

export function encodeEntries(entries: readonly Entry[]): Uint8Array {
  const target = allocateUnsafe(encodedEntriesBytes(entries));
  encodeEntriesInto(target, 0, entries);
  return target;
}

/**
 * Encodes the entries into `target` at `offset`, and returns the offset after the last entry. `target` must
 * have room for `encodedEntriesBytes(entries)` bytes there.
 */
export function encodeEntriesInto(target: Uint8Array, offset: number, entries: readonly Entry[]): number {
  const view = new DataView(target.buffer, target.byteOffset, target.byteLength);
  let at = offset;
  for (const entry of entries) {
    const data = payloadOf(entry);
    view.setUint8(at, KIND[entry.kind]);
    setUint53(view, at + 1, entry.index);
    setUint53(view, at + 9, entry.term);
    view.setUint32(at + 17, data.length);
    target.set(data, at + ENTRY_HEADER_BYTES);
    at += ENTRY_HEADER_BYTES + data.length;
  }
  return at;
}

/**
 * Decodes a run of log entries. Returns null if any bytes are malformed, if the indexes have a gap, or if a
 * term is lower than the term before it (Raft §5.3).
 */
export function decodeEntries(bytes: Uint8Array): readonly Entry[] | null {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const entries: Entry[] = [];
  let previous: Entry | null = null;
  let at = 0;
  while (at < bytes.length) {
    const entry = decodeEntryAt(bytes, view, at);
    if (entry === null || !followsPreviousEntry(entry, previous)) return null;
    entries.push(entry);
    previous = entry;
    at += ENTRY_HEADER_BYTES + view.getUint32(at + 17);
  }
  return entries;
}

function decodeEntryAt(bytes: Uint8Array, view: DataView, at: number): Entry | null {
  if (bytes.length - at < ENTRY_HEADER_BYTES) return null;
  const index = getUint53(view, at + 1);
  const term = getUint53(view, at + 9);
  const length = view.getUint32(at + 17);
  if (index < 1 || term < 1 || length > bytes.length - at - ENTRY_HEADER_BYTES) return null;
  const data = new Uint8Array(bytes.buffer, bytes.byteOffset + at + ENTRY_HEADER_BYTES, length);
  switch (view.getUint8(at)) {
    case KIND.command:
      return { kind: 'command', index, term, data };
    case KIND.noop:
      return length === TERM_ID_BYTES
        ? { kind: 'noop', index, term, termId: view.getUint32(at + ENTRY_HEADER_BYTES) }
        : null;
    case KIND.membership: {
      const membership = decodeMembership(data);
      return membership === null ? null : { kind: 'membership', index, term, membership };
    }
    default:
      return null;
  }
}

function followsPreviousEntry(entry: Entry, previous: Entry | null): boolean {
  return previous === null || (entry.index === previous.index + 1 && entry.term >= previous.term);
}

function payloadOf(entry: Entry): Uint8Array {
  if (entry.kind === 'command') return entry.data;
  if (entry.kind === 'membership') return encodeMembership(entry.membership);
  const id = new Uint8Array(TERM_ID_BYTES);
  new DataView(id.buffer).setUint32(0, entry.termId);
  return id;
}
