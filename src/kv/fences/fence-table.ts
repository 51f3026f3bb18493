/** The table of fenced prefixes: key prefixes under which every write needs a fencing token. It is replicated. */
import type { Caller } from '../contract/caller.ts';
import { CallerShares, type Share } from '../tables/caller-shares.ts';
import { inRange, keyText, liesUnder, textBytes, type TextRange } from '../tables/key-text.ts';
import type { Lanes } from '../digest/murmur128.ts';
import type { Bytes, OwnedFence } from '../contract/operation.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { FenceHasher } from '../digest/state-hash.ts';
import type { TableRows } from '../contract/state-row.ts';

/** Maximum number of fenced prefixes. It must be the same on every node, because it affects replies. */
export const FENCES_MAX = 1_024;

interface Row {
  readonly prefix: string;
  readonly line: string;
  readonly owner: Share;
  readonly hash: Lanes;
}

/** Describes a write that was refused because it lacked the fencing token for its prefix. */
export interface FencedOff {
  readonly prefix: Bytes;
  /** The identity of the client that fenced the prefix. */
  readonly caller: string;
  /** When the write was refused, in cluster time (the timestamp of its log entry). */
  readonly atMs: number;
}

/**
 * A node's status shows the last write that was refused for lack of a fencing token. This is the minimum interval
 * between updates of that status, because each update searches the table of fences.
 */
const FENCED_OFF_EVERY_MS = 1_000;

export class FenceTable {
  readonly digest = new SetDigest();
  readonly shares = new CallerShares(FENCES_MAX);
  readonly #rows = new Map<string, Row>();
  /**
   * The distinct lengths of the fenced prefixes, longest first. To find the fences that match a key, `#over` cuts the
   * key to each length and looks the result up.
   */
  #lengths: readonly number[] = [];
  readonly #hasher = new FenceHasher();
  /** The last recorded write that lacked a fencing token; shown in the node's status. It is not replicated. */
  #fencedOff: FencedOff | null = null;

  get size(): number {
    return this.#rows.size;
  }

  /** Returns the identity of the client that fenced the prefix; null if the prefix is not fenced. */
  callerOf(prefix: string): Caller | null {
    return this.#rows.get(prefix)?.owner.caller ?? null;
  }

  /**
   * Makes writes under `prefix` require the fencing token of the lock `line`. Replaces any existing fence on the same
   * prefix.
   */
  set({ prefix, line, caller }: OwnedFence): void {
    const text = keyText(prefix);
    this.remove(text);
    const owner = this.shares.add(caller);
    const { a, b, c, d } = this.#hasher.hash(prefix, line, owner.hash);
    const hash = { a, b, c, d };
    this.#rows.set(text, { prefix: text, line: keyText(line), owner, hash });
    this.digest.add(hash);
    this.#measure();
  }

  remove(prefix: string): boolean {
    const row = this.#rows.get(prefix);
    if (row === undefined) return false;
    this.#rows.delete(prefix);
    this.digest.subtract(row.hash);
    this.shares.remove(row.owner);
    this.#measure();
    return true;
  }

  #measure(): void {
    const lengths = [...this.#rows.keys()].map(({ length }) => length);
    this.#lengths = [...new Set(lengths)].toSorted((left, right) => right - left);
  }

  /** The last write that was refused for lack of a fencing token; null if none. Updated at most once a second. */
  get fencedOff(): FencedOff | null {
    return this.#fencedOff;
  }

  /**
   * Records, for the node's status, that a write lacked the fencing token of the lock `line`. `text` is the write's
   * key, or the start of its range.
   */
  keptOut(text: string, line: string, atMs: number): void {
    if (this.#fencedOff !== null && atMs < this.#fencedOff.atMs + FENCED_OFF_EVERY_MS) return;
    const over = [...this.#over(text)].find((row) => row.line === line);
    const row = over ?? [...this.#rows.values()].find((each) => each.line === line);
    if (row !== undefined) {
      this.#fencedOff = { prefix: textBytes(row.prefix), caller: row.owner.caller, atMs };
    }
  }

  /**
   * Returns the lock that guards the key `text`, as the key prefix of the lock's wait queue; null if the key is not
   * fenced. A write to the key needs that lock's fencing token. If several fenced prefixes match, the longest applies.
   */
  lineOver(text: string): string | null {
    for (const { line } of this.#over(text)) return line;
    return null;
  }

  /**
   * Returns the locks that guard any part of the range, each as the key prefix of its wait queue. Deleting the range
   * requires their fencing tokens.
   */
  linesIn(range: TextRange): ReadonlySet<string> {
    const lines = new Set<string>();
    if (range.end !== null && range.end <= range.start) return lines;
    for (const { prefix, line } of this.#rows.values()) if (inRange(prefix, range)) lines.add(line);
    for (const { prefix, line } of this.#over(range.start)) {
      lines.add(line);
      if (liesUnder(range, prefix)) break;
    }
    return lines;
  }

  /** Yields the fenced prefixes that match the key `text`, longest first. */
  *#over(text: string): Generator<Row> {
    for (const length of this.#lengths) {
      const row = length <= text.length ? this.#rows.get(text.slice(0, length)) : undefined;
      if (row !== undefined) yield row;
    }
  }

  /** Returns all fences, sorted by prefix. */
  list(): readonly OwnedFence[] {
    const sorted = [...this.#rows.values()].toSorted((left, right) => (left.prefix < right.prefix ? -1 : 1));
    return sorted.map(({ prefix, line, owner: { caller } }) => {
      return { prefix: textBytes(prefix), line: textBytes(line), caller };
    });
  }

  rows(): readonly TableRows['fences'][] {
    return this.list().map((fence) => ({ type: 'fence', ...fence }));
  }
}
