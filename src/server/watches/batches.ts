/** Turns the changes of one revision into watch events. They are built once, whatever the number of watches. */
import type { NodeResponse } from '../../api/connection.ts';
import type { Change, ChangePlace } from '../../kv/records/changes.ts';
import { textBytes } from '../../kv/tables/key-text.ts';
import type { Bytes, KvRecord, Revision } from '../../kv/contract/operation.ts';
import { encodeWatchEvents } from '../../wire/messages/watch-events.ts';
import type { WatchEvent } from '../../wire/messages/watch-events.ts';
import type { Watch } from './watch.ts';

/** The estimated encoded size of a watch event without its keys and values. */
const EVENT_BYTES = 64;
/** The encoded size of the header of a list of watch events. */
const LIST_BYTES = 5;

/** The most bytes of encoded events that `SharedParts` caches for reuse by other watches. */
const KEPT_BYTES_MAX = 8 * 1024 * 1024;

interface PartHead {
  /** The position in history of the first change in this part. */
  readonly place: ChangePlace;
  readonly revision: Revision;
  /** More parts of this revision follow. */
  readonly more: boolean;
}

export interface BatchPart extends PartHead {
  readonly events: readonly WatchEvent[];
  /** The estimated size of the events. */
  readonly bytes: number;
  /** Returns the events as WebSocket clients get them. They are encoded on the first call. */
  encoded(): Bytes;
}

function partOf(
  { place, revision, more }: PartHead,
  events: readonly WatchEvent[],
  bytes: number,
): BatchPart {
  let encoded: Bytes | null = null;
  return { place, revision, more, events, bytes, encoded: () => (encoded ??= encodeWatchEvents(events)) };
}

/** Returns the message that carries a part to these watches, which share a connection. */
export function messageOf(
  part: BatchPart,
  watches: readonly Watch[],
): Extract<NodeResponse, { type: 'events' | 'changes' }> {
  const { revision, more, events, bytes } = part;
  const ids = watches.map(({ id }) => id);
  if (watches[0]?.isLocal === true) return { type: 'changes', ids, revision, more, events, bytes };
  return { type: 'events', ids, revision, more, events: part.encoded() };
}

/** The changes that were read from one revision. */
export interface Reading {
  /** The changes, all of one revision; never empty. */
  readonly changes: readonly Change[];
  /** True if the revision has more changes than those in `changes`. */
  readonly goesOn: boolean;
}

/**
 * Converts the changes of a revision lazily, in parts of about `partBytes`. A part ends with the event that reaches that
 * size, so it may be larger.
 */
export function* partsOf(
  { changes, goesOn }: Reading,
  previous: boolean,
  partBytes: number,
): Generator<BatchPart> {
  let events: WatchEvent[] = [];
  let bytes = LIST_BYTES;
  let place = changes[0]?.place ?? 0;
  const revision = changes[0]?.revision ?? 0;
  for (const change of changes) {
    if (bytes >= partBytes) {
      yield partOf({ place, revision, more: true }, events, bytes);
      events = [];
      bytes = LIST_BYTES;
      ({ place } = change);
    }
    const event = eventOf(change, previous);
    events.push(event);
    const own = event.type === 'put' ? sizeOf(event.record) : event.key.length;
    bytes += EVENT_BYTES + own + sizeOf(event.previous);
  }
  yield partOf({ place, revision, more: goesOn }, events, bytes);
}

/**
 * Caches encoded events, so that watches that get the same changes share one encoding. The cache key is the change's
 * position in history, or for several changes the identity of their array. Changes that need more than one message are
 * not cached. The cache has a size limit, because thousands of watched ranges may each select different changes.
 */
export class SharedParts {
  #keptBytes = 0;
  readonly #with = new Map<ChangePlace | readonly Change[], readonly BatchPart[]>();
  readonly #without = new Map<ChangePlace | readonly Change[], readonly BatchPart[]>();

  of(reading: Reading, previous: boolean, partBytes: number): Iterable<BatchPart> {
    const { changes, goesOn } = reading;
    const [change] = changes;
    if (change === undefined || goesOn) return partsOf(reading, previous, partBytes);
    const known = previous ? this.#with : this.#without;
    const name = changes.length === 1 ? change.place : changes;
    const shared = known.get(name);
    if (shared !== undefined) return shared;
    const parts = partsOf(reading, previous, partBytes);
    const first = parts.next();
    if (first.done === true) return [];
    if (first.value.more) return followedBy(first.value, parts);
    this.#keptBytes += first.value.bytes;
    if (this.#keptBytes > KEPT_BYTES_MAX) {
      this.#with.clear();
      this.#without.clear();
      this.#keptBytes = first.value.bytes;
    }
    known.set(name, [first.value]);
    return [first.value];
  }
}

function* followedBy(first: BatchPart, others: Iterable<BatchPart>): Generator<BatchPart> {
  yield first;
  yield* others;
}

function eventOf(change: Change, previous: boolean): WatchEvent {
  const before = previous ? change.before() : null;
  const record = change.after();
  if (record !== null) return { type: 'put', record, previous: before };
  return { type: 'delete', key: textBytes(change.text), revision: change.revision, previous: before };
}

function sizeOf(record: KvRecord | null): number {
  return record === null ? 0 : record.key.length + record.value.length;
}

/** Groups changes by revision. `isCut` is true if `changes` ends in the middle of a revision. */
export function* byRevision(changes: readonly Change[], isCut: boolean): Generator<Reading> {
  let start = 0;
  for (let at = 1; at <= changes.length; at += 1) {
    if (changes[at]?.revision === changes[start]?.revision) continue;
    yield { changes: changes.slice(start, at), goesOn: isCut && at === changes.length };
    start = at;
  }
}
