import type { Entry, Membership } from '../../../../src/raft/index.ts';

/**
 * Calculates a 32-bit hash of a log entry's content, excluding its index and term (MurmurHash3 x86_32,
 * Appleby, public domain). 32 bits are enough, because there is no adversary.
 *
 * A leader passes the same Entry object to its disk, its followers and its state machine. A small cache,
 * keyed by log index, avoids hashing that object each time. A WeakMap of all entries would cost more than the
 * hashing.
 */
export class PayloadHashes {
  readonly #seen: (Entry | undefined)[] = [];
  readonly #hashes: number[] = [];

  of(entry: Entry): number {
    const slot = entry.index & (SLOTS - 1);
    const known = this.#hashes[slot];
    if (known !== undefined && this.#seen[slot] === entry) return known;
    const hash = hashOf(entry);
    this.#seen[slot] = entry;
    this.#hashes[slot] = hash;
    return hash;
  }
}

/** The size of the hash cache. It must be a power of two, because a slot is selected with a bit mask. */
const SLOTS = 1_024;

const SEED = { command: 0x636f6d6d, noop: 0x6e6f6f70, membership: 0x6d656d62 } as const;

function hashOf(entry: Entry): number {
  switch (entry.kind) {
    case 'command':
      return murmur(entry.data, SEED.command);
    case 'noop':
      return SEED.noop ^ entry.termId;
    case 'membership':
      return murmur(new TextEncoder().encode(textOf(entry.membership)), SEED.membership);
  }
}

function textOf({ voters, outgoing, learners }: Membership): string {
  return `${voters.join(',')};${outgoing.join(',')};${learners.join(',')}`;
}

function murmur(bytes: Uint8Array, seed: number): number {
  const end = bytes.length;
  const tail = end & ~3;
  let hash = seed;
  for (let at = 0; at < tail; at += 4) hash = mix(hash, wordAt(bytes, at));
  if (tail < end) hash = mix(hash, wordAt(bytes, tail));
  hash ^= end;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

function mix(hash: number, word: number): number {
  let mixed = Math.imul(word, 0xcc9e2d51);
  mixed = Math.imul((mixed << 15) | (mixed >>> 17), 0x1b873593);
  const rotated = ((hash ^ mixed) << 13) | ((hash ^ mixed) >>> 19);
  return (Math.imul(rotated, 5) + 0xe6546b64) | 0;
}

/** Reads a little-endian 32-bit word. Bytes beyond the end count as zero. */
function wordAt(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at] ?? 0) |
    ((bytes[at + 1] ?? 0) << 8) |
    ((bytes[at + 2] ?? 0) << 16) |
    ((bytes[at + 3] ?? 0) << 24)
  );
}
