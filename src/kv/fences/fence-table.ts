/**
 * The table of fenced prefixes: key prefixes under which every write needs a fencing token. It is replicated.
 */

import { partitionPoint } from '../../base/binary-search.ts';
import type { Bytes, FencedPrefixWithCreator } from '../contract/operation-and-query-types.ts';
import type { Principal } from '../contract/principal.ts';
import type { TableRows } from '../contract/state-row.ts';
import { COST_US, type WorkMeter } from '../cost/meter.ts';
import type { Hash128 } from '../digest/murmur128.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { FenceHasher } from '../digest/state-hash.ts';
import { keyToLatin1, latin1ToBytes, rangeEndsWithinPrefix, type TextRange } from '../tables/key-text.ts';
import { PrincipalQuotas, type QuotaUsage } from '../tables/principal-quotas.ts';

/** Maximum number of fenced prefixes. It must be the same on every node, because it affects responses. */
export const MAX_FENCES = 1_024;

interface FenceRow {
  readonly prefix: string;
  readonly waitQueue: string;
  readonly owner: QuotaUsage;
  readonly hash: Hash128;
}

/** Describes a write that was rejected because it lacked the fencing token for its prefix. */
export interface RejectedFencedWrite {
  readonly prefix: Bytes;
  /** The identity of the client that fenced the prefix. */
  readonly principal: string;
  /** When the write was rejected, in cluster time (the timestamp of its log entry). */
  readonly atMs: number;
}

/**
 * A node's status shows the last write that was rejected for lack of a fencing token. This is the minimum
 * interval between updates of that status, because each update searches the table of fences.
 */
const FENCED_WRITE_INTERVAL_MS = 1_000;

export class FenceTable {
  readonly digest = new SetDigest();
  readonly quotas = new PrincipalQuotas(MAX_FENCES);
  readonly #rows = new Map<string, FenceRow>();
  /** The same rows, sorted by prefix. */
  readonly #sorted: FenceRow[] = [];
  /**
   * The distinct lengths of the fenced prefixes, longest first. To find the fences that match a key,
   * `#matchingFences` cuts the key to each length and looks the result up.
   */
  #lengths: readonly number[] = [];
  readonly #hasher = new FenceHasher();
  /**
   * The last recorded write that lacked a fencing token; shown in the node's status. It is not replicated.
   */
  #lastFencedWrite: RejectedFencedWrite | null = null;
  readonly #meter: WorkMeter;

  constructor(meter: WorkMeter) {
    this.#meter = meter;
  }

  get size(): number {
    return this.#rows.size;
  }

  /** Returns the identity of the client that fenced the prefix; null if the prefix is not fenced. */
  creatorOf(prefix: string): Principal | null {
    return this.#rows.get(prefix)?.owner.principal ?? null;
  }

  /**
   * Makes writes under `prefix` require the fencing token of the lock `waitQueue`. Replaces any existing
   * fence on the same prefix.
   */
  set({ prefix, waitQueue, principal }: FencedPrefixWithCreator): void {
    const text = keyToLatin1(prefix);
    this.remove(text);
    const owner = this.quotas.add(principal);
    const { a, b, c, d } = this.#hasher.hash(prefix, waitQueue, owner.hash);
    const hash = { a, b, c, d };
    const row = { prefix: text, waitQueue: keyToLatin1(waitQueue), owner, hash };
    this.#rows.set(text, row);
    this.#sorted.splice(this.#countBelow(text), 0, row);
    this.digest.add(hash);
    this.#updatePrefixLengths();
  }

  remove(prefix: string): boolean {
    const row = this.#rows.get(prefix);
    if (row === undefined) return false;
    this.#rows.delete(prefix);
    this.#sorted.splice(this.#countBelow(prefix), 1);
    this.digest.subtract(row.hash);
    this.quotas.remove(row.owner);
    this.#updatePrefixLengths();
    return true;
  }

  /** Returns the number of fenced prefixes that sort before `text`. */
  #countBelow(text: string): number {
    return partitionPoint(this.#sorted, ({ prefix }) => prefix < text);
  }

  #updatePrefixLengths(): void {
    this.#meter.charge(COST_US.row * this.size);
    const lengths = [...this.#rows.keys()].map(({ length }) => length);
    this.#lengths = [...new Set(lengths)].toSorted((left, right) => right - left);
  }

  /**
   * The last write that was rejected for lack of a fencing token; null if none. Updated at most once a
   * second.
   */
  get lastFencedWrite(): RejectedFencedWrite | null {
    return this.#lastFencedWrite;
  }

  /**
   * Records, for the node's status, that a write lacked the fencing token of the lock `waitQueue`. `text` is
   * the write's key, or the start of its range.
   */
  recordFencedWrite(text: string, waitQueue: string, atMs: number): void {
    if (this.#lastFencedWrite !== null && atMs < this.#lastFencedWrite.atMs + FENCED_WRITE_INTERVAL_MS) {
      return;
    }
    const over = [...this.#matchingFences(text)].find((row) => row.waitQueue === waitQueue);
    const row = over ?? [...this.#rows.values()].find((each) => each.waitQueue === waitQueue);
    if (row !== undefined) {
      this.#lastFencedWrite = { prefix: latin1ToBytes(row.prefix), principal: row.owner.principal, atMs };
    }
  }

  /**
   * Returns the lock that guards the key `text`, as the key prefix of the lock's wait queue; null if the key
   * is not fenced. A write to the key needs that lock's fencing token. If several fenced prefixes match, the
   * longest applies.
   */
  waitQueueForKey(text: string): string | null {
    for (const { waitQueue } of this.#matchingFences(text)) return waitQueue;
    return null;
  }

  /**
   * Returns the locks that guard any part of the range, each as the key prefix of its wait queue. Deleting
   * the range requires their fencing tokens.
   */
  waitQueuesForRange(range: TextRange): ReadonlySet<string> {
    const waitQueues = new Set<string>();
    if (range.end !== null && range.end <= range.start) return waitQueues;
    const end = range.end === null ? this.size : this.#countBelow(range.end);
    for (const { waitQueue } of this.#sorted.slice(this.#countBelow(range.start), end)) {
      this.#meter.countRead(waitQueue.length);
      waitQueues.add(waitQueue);
    }
    for (const { prefix, waitQueue } of this.#matchingFences(range.start)) {
      waitQueues.add(waitQueue);
      if (rangeEndsWithinPrefix(range, prefix)) break;
    }
    return waitQueues;
  }

  /** Yields the fenced prefixes that match the key `text`, longest first. */
  *#matchingFences(text: string): Generator<FenceRow> {
    for (const length of this.#lengths) {
      this.#meter.charge(COST_US.element + (length <= text.length ? COST_US.keyByte * length : 0));
      const row = length <= text.length ? this.#rows.get(text.slice(0, length)) : undefined;
      if (row !== undefined) yield row;
    }
  }

  /** Returns all fences, sorted by prefix. */
  list(): readonly FencedPrefixWithCreator[] {
    return this.#sorted.map(({ prefix, waitQueue, owner: { principal } }) => {
      this.#meter.charge(COST_US.row + COST_US.keyByte * (prefix.length + waitQueue.length));
      return { prefix: latin1ToBytes(prefix), waitQueue: latin1ToBytes(waitQueue), principal };
    });
  }

  rows(): readonly TableRows['fences'][] {
    return this.list().map((fence) => ({ type: 'fence', ...fence }));
  }
}
