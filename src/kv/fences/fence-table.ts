/** The table of fenced prefixes, a part of the replicated state. A write under such a prefix needs a fencing token. */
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
  /** The caller that set the fence. */
  readonly caller: string;
  /** When the write was refused, in cluster time. */
  readonly atMs: number;
}

/** A refused write is recorded at most once in this interval, because finding its fence takes a search. */
const FENCED_OFF_EVERY_MS = 1_000;

export class FenceTable {
  readonly digest = new SetDigest();
  readonly shares = new CallerShares(FENCES_MAX);
  readonly #rows = new Map<string, Row>();
  /** The lengths of the prefixes, each once, longest first. */
  #lengths: readonly number[] = [];
  readonly #hasher = new FenceHasher();
  /** The last recorded refusal of a write, for operators only. Not replicated, and null after a restart. */
  #fencedOff: FencedOff | null = null;

  get size(): number {
    return this.#rows.size;
  }

  /** Returns the caller that fenced the prefix; null if it is not fenced. */
  callerOf(prefix: string): Caller | null {
    return this.#rows.get(prefix)?.owner.caller ?? null;
  }

  /** Fences a prefix. An existing fence on the same prefix is replaced, including its line and its owner. */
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

  /** The last write that a fence refused; null for none. Updated at most once a second. */
  get fencedOff(): FencedOff | null {
    return this.#fencedOff;
  }

  /** Records that a write to the key `text`, or to a range that starts there, lacked the token of `line`. */
  keptOut(text: string, line: string, atMs: number): void {
    if (this.#fencedOff !== null && atMs < this.#fencedOff.atMs + FENCED_OFF_EVERY_MS) return;
    const over = [...this.#over(text)].find((row) => row.line === line);
    const row = over ?? [...this.#rows.values()].find((each) => each.line === line);
    if (row !== undefined) {
      this.#fencedOff = { prefix: textBytes(row.prefix), caller: row.owner.caller, atMs };
    }
  }

  /**
   * Returns the line (the lock's ticket prefix) of the longest fenced prefix of a key; null if the key is not fenced.
   */
  lineOver(text: string): string | null {
    for (const { line } of this.#over(text)) return line;
    return null;
  }

  /** Returns the lines (the locks' ticket prefixes) of all fences that may cover a key in the range. */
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

  /** Yields the fences whose prefix the key `text` starts with, longest prefix first. */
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
