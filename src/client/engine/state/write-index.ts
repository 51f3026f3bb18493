/**
 * Indexes the pending writes by their keys and ranges. Each key belongs to the newest write that covers it.
 * A new write takes over its keys, and records their previous owners:
 *
 *   keys       a  b  c  d  e     previous owners
 *   write 1    ███████████
 *   write 2       ██             1 for b
 *   write 3       ███████████    2 for b, 1 for c and d
 *   index      1  3  3  3  3
 *
 * So a write names only its direct predecessors, which in turn follow theirs. It creates at most three spans
 * for each part of its scope, and only one later write takes over each. Adding n writes therefore takes
 * O(n log n) time and O(n) memory, however their ranges overlap.
 */
import { IntervalTree } from '../../../base/interval-tree.ts';
import { overlapping, type ScopePart, union } from '../../../wire/operations/write-scope.ts';

export interface IndexedWrite<Write> {
  /** Null once the write is removed. Its keys then belong to their previous owners. */
  write: Write | null;
  /** The spans that this write took over, in key order. */
  previous: readonly Span<Write>[];
  /** The spans that it still owns. */
  readonly owned: Set<Span<Write>>;
}

/** Adjacent keys with the same owner. */
interface Span<Write> extends ScopePart {
  readonly owner: IndexedWrite<Write>;
}

export class WriteIndex<Write> {
  readonly #tree = new IntervalTree<Span<Write>>();
  /**
   * The spans of single keys, until a range needs them in the tree. Most clients write only single keys, and
   * the tree would triple the time that this index takes for each.
   */
  readonly #keys = new Map<string, Span<Write>>();

  add(write: Write, parts: readonly ScopePart[]): IndexedWrite<Write> {
    const previous: Span<Write>[] = [];
    const owner: IndexedWrite<Write> = { write, previous, owned: new Set() };
    for (const part of parts) {
      for (const span of this.#overlapping(part)) {
        this.#delete(span);
        span.owner.owned.delete(span);
        if (span.start < part.start) this.#insert({ ...span, end: part.start });
        if (part.end < span.end) this.#insert({ ...span, start: part.end });
        previous.push(clip(span, part));
      }
      this.#insert({ start: part.start, end: part.end, isKey: part.isKey, owner });
    }
    return owner;
  }

  /** Returns the write's keys to their previous owners, so that later writes follow those. */
  remove(entry: IndexedWrite<Write>): void {
    entry.write = null;
    // Otherwise each write to a busy key would keep all earlier ones in memory.
    entry.previous = pendingSpans(entry.previous);
    for (const span of entry.owned) this.#delete(span);
    if (entry.previous.length > 0) {
      // Without the union, the spans would get more fragmented with each write that is removed.
      for (const part of union([...entry.owned])) {
        for (const previous of previousSpans({ ...part, owner: entry })) this.#insert(previous);
      }
    }
    entry.owned.clear();
  }

  #overlapping({ start, end, isKey }: ScopePart): readonly Span<Write>[] {
    if (isKey === true) {
      const same = this.#keys.get(start);
      if (same !== undefined) return [same];
    } else {
      for (const span of this.#keys.values()) this.#tree.add(span, span);
      this.#keys.clear();
    }
    const found: Span<Write>[] = [];
    this.#tree.someOverlapping(start, end, (span) => {
      found.push(span);
      return false;
    });
    return found;
  }

  #insert(span: Span<Write>): void {
    if (span.isKey === true) this.#keys.set(span.start, span);
    else this.#tree.add(span, span);
    span.owner.owned.add(span);
  }

  #delete(span: Span<Write>): void {
    if (this.#keys.get(span.start) === span) this.#keys.delete(span.start);
    else this.#tree.delete(span);
  }
}

/** Returns the newest earlier pending write of each key of `entry`. */
export function previousWrites<Write>(entry: IndexedWrite<Write>): readonly Write[] {
  if (entry.previous.length === 0) return [];
  entry.previous = pendingSpans(entry.previous);
  return [...new Set(entry.previous.flatMap(({ owner }) => owner.write ?? []))];
}

/** Replaces each span of a removed write with the spans that it took over. */
function pendingSpans<Write>(spans: readonly Span<Write>[]): readonly Span<Write>[] {
  if (spans.every(({ owner }) => owner.write !== null)) return spans;
  const pending: Span<Write>[] = [];
  const stack = spans.toReversed();
  for (let span = stack.pop(); span !== undefined; span = stack.pop()) {
    if (span.owner.write !== null) pending.push(span);
    else for (const previous of previousSpans(span).toReversed()) stack.push(previous);
  }
  return pending;
}

function previousSpans<Write>(span: Span<Write>): readonly Span<Write>[] {
  return overlapping(span.owner.previous, span).map((previous) => clip(previous, span));
}

function clip<Write>(span: Span<Write>, { start, end }: ScopePart): Span<Write> {
  if (start <= span.start && span.end <= end) return span;
  return {
    start: start > span.start ? start : span.start,
    end: end < span.end ? end : span.end,
    owner: span.owner,
  };
}
