import { createHash } from 'node:crypto';

import type { KeyRange } from '../../../kv/contract/operation-and-query-types.ts';
import type { ChangeLog, ChangePosition, KeyChange } from '../../../kv/records/change-log.ts';
import { inRange, MAX_HASHED_LENGTH, type TextRange, toLatin1Range } from '../../../kv/tables/key-text.ts';
import type { WatchFilter } from '../../../wire/messages/client-protocol.ts';
import type { Micros } from '../../scheduling/lane.ts';
import { CHANGE_COST_US, MAX_SCANNED_PER_CHUNK, MAX_WATCHES_PER_STEP, RANGE_CHECK_COST_US } from './costs.ts';
import type { RevisionChanges } from './event-batches.ts';
import { groupByRevision } from './event-batches.ts';
import { RangeIndex } from './range-index.ts';
import type { ServerWatch, WatchGroup } from './watch-types.ts';

/**
 * The set of watch groups. A group is a key range with watch options. Watches with equal ranges and options
 * share a group.
 */
export class WatchGroups {
  readonly #byName = new Map<string, WatchGroup>();
  /**
   * Finds the groups that contain a key. Only groups with up-to-date watches are indexed, so a change
   * costs nothing for the other groups.
   */
  readonly #index = new RangeIndex<WatchGroup>();

  /**
   * Returns the group for this range and these options, creating it if needed, and counts one more watch on
   * it.
   */
  join(keys: KeyRange, filter: WatchFilter, previous: boolean): WatchGroup {
    const range = toLatin1Range(keys);
    const name = groupKey(range, filter, previous);
    const group =
      this.#byName.get(name) ?? this.#add({ name, range, filter, previous, synced: new Set(), watches: 0 });
    group.watches += 1;
    return group;
  }

  #add(group: WatchGroup): WatchGroup {
    this.#byName.set(group.name, group);
    return group;
  }

  markSynced(watch: ServerWatch): void {
    const { group } = watch;
    if (group.synced.size === 0) this.#index.add(group.range, group);
    group.synced.add(watch);
  }

  /**
   * Stops sending new changes to the watch as they are applied. Does nothing if it was not receiving them.
   */
  markUnsynced(watch: ServerWatch): void {
    const { group } = watch;
    if (group.synced.delete(watch) && group.synced.size === 0) this.#index.remove(group.range, group);
  }

  leave(watch: ServerWatch): void {
    const { group } = watch;
    this.markUnsynced(watch);
    group.watches -= 1;
    if (group.watches === 0) this.#byName.delete(group.name);
  }

  /** Whether any up-to-date watch covers this key. */
  isWatched(text: string): boolean {
    return this.#index.has(text);
  }

  /**
   * Yields each group that has up-to-date watches, with the changes of one revision that match it. Groups
   * that match the same changes share one array. A group that is added during the iteration may be missed.
   */
  *matchChanges(changes: readonly KeyChange[]): Generator<readonly [WatchGroup, readonly KeyChange[]]> {
    const pick = new ChangesInRange(changes);
    for (const [number, { text }] of pick.sorted.entries()) {
      for (const group of this.#groupsContaining(text, pick.sorted[number - 1]?.text)) {
        const matching = pick.matching(number, group);
        if (matching.length > 0) yield [group, matching];
      }
    }
  }

  /**
   * Yields the groups that contain the key `text`. Skips groups that also contain `previous`, the
   * preceding key in sort order, because they were already yielded for an earlier key.
   */
  *#groupsContaining(text: string, previous: string | undefined): Generator<WatchGroup> {
    yield* this.#index.exactMatches(text);
    let after: TextRange | null = previous === undefined ? null : { start: previous, end: null };
    let found: readonly WatchGroup[];
    do {
      found = this.#index.find(text, after, MAX_WATCHES_PER_STEP);
      yield* found;
      after = found.at(-1)?.range ?? null;
    } while (found.length >= MAX_WATCHES_PER_STEP);
  }
}

/**
 * Selects the changes of one revision that fall into a group's range. A revision changes each key at most
 * once.
 */
class ChangesInRange {
  /** The changes, sorted by key. */
  readonly sorted: readonly KeyChange[];
  readonly #lists = new Map<string, readonly KeyChange[]>();

  constructor(changes: readonly KeyChange[]) {
    this.sorted = changes.toSorted((one, other) => (one.text < other.text ? -1 : 1));
  }

  /**
   * Returns the changes that match the group, in commit order. `first` is the index in `sorted` of the first
   * change in the group's range.
   */
  matching(first: number, group: WatchGroup): readonly KeyChange[] {
    const end = this.#endIndexOf(group.range, first);
    const name = `${group.filter} ${first} ${end}`;
    return this.#lists.getOrInsertComputed(name, () => {
      const some = this.sorted.slice(first, end).filter((change) => passesFilter(group, change));
      return some.toSorted((one, other) => one.position - other.position);
    });
  }

  #endIndexOf({ end }: TextRange, first: number): number {
    if (end === null) return this.sorted.length;
    let low = first;
    let high = this.sorted.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.sorted[middle]?.text ?? end) < end) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/**
 * Returns the map key that watches with the same range and options share. The range is not escaped, because
 * escaping could make the key longer than 16,383 characters. V8 hashes such strings by their length alone, so
 * their hashes collide and lookups become linear searches.
 */
export function groupKey({ start, end }: TextRange, filter: WatchFilter, previous: boolean): string {
  const name = `${filter} ${previous} ${start.length} ${start}${end ?? ''}`;
  return name.length <= MAX_HASHED_LENGTH ? name : createHash('sha256').update(name, 'latin1').digest('hex');
}

function passesFilter({ filter }: WatchGroup, { isDeletion }: KeyChange): boolean {
  return filter === 'all' || (filter === 'deletes') === isDeletion;
}

/**
 * The next changes from history for a watch that is catching up, and the position at which it continues
 * reading.
 */
interface HistoryChunk {
  readonly revisions: Iterable<RevisionChanges>;
  readonly next: ChangePosition;
  readonly heldBack: ChangePosition | null;
  /** The cost of reading this chunk from history. */
  readonly costUs: Micros;
}

export function readHistoryChunk(
  at: ChangePosition,
  heldBack: ChangePosition | null,
  group: WatchGroup,
  changes: ChangeLog,
): HistoryChunk {
  const found = changes.find(at, MAX_SCANNED_PER_CHUNK, (text) => inRange(text, group.range));
  const { next, isMidRevision } = found;
  const places = heldBack === null ? found.positions : [heldBack, ...found.positions];
  const matching = changes.read(places, next).filter((change) => passesFilter(group, change));
  const last = isMidRevision ? matching.pop() : undefined;
  const costUs = RANGE_CHECK_COST_US * (next - at) + CHANGE_COST_US * places.length;
  return {
    revisions: groupByRevision(matching, isMidRevision),
    next,
    heldBack: last?.position ?? null,
    costUs,
  };
}
