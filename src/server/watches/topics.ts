import type { Change, ChangeLog, ChangePlace } from '../../kv/records/changes.ts';
import { inRange, textRange, type TextRange } from '../../kv/tables/key-text.ts';
import type { KeyRange } from '../../kv/contract/operation.ts';
import type { WatchFilter } from '../../wire/messages/client-protocol.ts';
import { byRevision } from './batches.ts';
import type { Reading } from './batches.ts';
import type { Micros } from '../scheduling/lane.ts';
import { CHANGE_US, FOLLOWERS_PER_PIECE, LOOK_US, LOOKS_PER_PIECE } from './costs.ts';
import { RangeIndex } from './range-index.ts';
import type { Topic, Watch } from './watch.ts';

/**
 * The set of topics. A topic is a key range with watch options. Watches with equal ranges and options share a topic.
 */
export class Topics {
  readonly #byName = new Map<string, Topic>();
  /**
   * Finds the topics (watched ranges) that contain a key. Only topics with up-to-date watches are indexed, so a change
   * costs nothing for the other topics.
   */
  readonly #index = new RangeIndex<Topic>();

  /** Returns the topic for this range and these options, creating it if needed, and counts one more watch on it. */
  enter(keys: KeyRange, filter: WatchFilter, previous: boolean): Topic {
    const range = textRange(keys);
    const name = topicName(range, filter, previous);
    const topic =
      this.#byName.get(name) ??
      this.#add({ name, range, filter, previous, followers: new Set(), watches: 0 });
    topic.watches += 1;
    return topic;
  }

  #add(topic: Topic): Topic {
    this.#byName.set(topic.name, topic);
    return topic;
  }

  follow(watch: Watch): void {
    const { topic } = watch;
    if (topic.followers.size === 0) this.#index.add(topic.range, topic);
    topic.followers.add(watch);
  }

  /** Stops sending new changes to the watch as they are applied. Does nothing if it was not receiving them. */
  unfollow(watch: Watch): void {
    const { topic } = watch;
    if (topic.followers.delete(watch) && topic.followers.size === 0) this.#index.remove(topic.range, topic);
  }

  leave(watch: Watch): void {
    const { topic } = watch;
    this.unfollow(watch);
    topic.watches -= 1;
    if (topic.watches === 0) this.#byName.delete(topic.name);
  }

  /** Whether any up-to-date watch covers this key. */
  isFollowed(text: string): boolean {
    return this.#index.has(text);
  }

  /**
   * Yields each topic that has up-to-date watches, with the changes of one revision that match it. Topics that match
   * the same changes share one array. A topic that is added during the iteration may be missed.
   */
  *followed(changes: readonly Change[]): Generator<readonly [Topic, readonly Change[]]> {
    const pick = new ChangesInRange(changes);
    for (const [number, { text }] of pick.sorted.entries()) {
      for (const topic of this.#around(text, pick.sorted[number - 1]?.text)) {
        const told = pick.from(number, topic);
        if (told.length > 0) yield [topic, told];
      }
    }
  }

  /**
   * Yields the topics (watched ranges) that contain the key `text`. Skips topics that also contain `previous`, the
   * preceding key in sort order, because they were already yielded for an earlier key.
   */
  *#around(text: string, previous: string | undefined): Generator<Topic> {
    yield* this.#index.at(text);
    let after: TextRange | null = previous === undefined ? null : { start: previous, end: null };
    let found: readonly Topic[];
    do {
      found = this.#index.find(text, after, FOLLOWERS_PER_PIECE);
      yield* found;
      after = found.at(-1)?.range ?? null;
    } while (found.length >= FOLLOWERS_PER_PIECE);
  }
}

/** Selects the changes of one revision that fall into a topic's range. A revision changes each key at most once. */
class ChangesInRange {
  /** The changes, sorted by key. */
  readonly sorted: readonly Change[];
  readonly #lists = new Map<string, readonly Change[]>();

  constructor(changes: readonly Change[]) {
    this.sorted = changes.toSorted((one, other) => (one.text < other.text ? -1 : 1));
  }

  /**
   * Returns the changes that match the topic, in commit order. `first` is the index in `sorted` of the first change in
   * the topic's range.
   */
  from(first: number, topic: Topic): readonly Change[] {
    const end = this.#endOf(topic.range, first);
    const name = `${topic.filter} ${first} ${end}`;
    let told = this.#lists.get(name);
    if (told === undefined) {
      const some = this.sorted.slice(first, end).filter((change) => lets(topic, change));
      told = some.toSorted((one, other) => one.place - other.place);
      this.#lists.set(name, told);
    }
    return told;
  }

  #endOf({ end }: TextRange, first: number): number {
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
 * Returns the map key that watches with the same range and options share. The range is not escaped, because escaping
 * could make the key longer than 16,383 characters. V8 hashes such strings by their length alone, so their hashes
 * collide and lookups become linear searches.
 */
export function topicName({ start, end }: TextRange, filter: WatchFilter, previous: boolean): string {
  return `${filter} ${previous} ${start.length} ${start}${end ?? ''}`;
}

function lets({ filter }: Topic, { isDeletion }: Change): boolean {
  return filter === 'all' || (filter === 'deletes') === isDeletion;
}

/** The next changes from history for a watch that is catching up, and the position at which it continues reading. */
interface Piece {
  readonly readings: Iterable<Reading>;
  readonly next: ChangePlace;
  readonly held: ChangePlace | null;
  /** The cost of reading this piece from history. */
  readonly costUs: Micros;
}

export function readFrom(at: ChangePlace, held: ChangePlace | null, topic: Topic, changes: ChangeLog): Piece {
  const found = changes.find(at, LOOKS_PER_PIECE, (text) => inRange(text, topic.range));
  const { next, isCut } = found;
  const places = held === null ? found.places : [held, ...found.places];
  const told = changes.read(places, next).filter((change) => lets(topic, change));
  const last = isCut ? told.pop() : undefined;
  const costUs = LOOK_US * (next - at) + CHANGE_US * places.length;
  return { readings: byRevision(told, isCut), next, held: last?.place ?? null, costUs };
}
