/**
 * Turns the changes of one revision into watch events. They are built once, whatever the number of watches.
 */
import type { ApiResponse } from '../../../api/connection.ts';
import type { Bytes, KvRecord, Revision } from '../../../kv/contract/operation-and-query-types.ts';
import { MAX_PAGE_DISK_WAIT_US, type WorkMeter } from '../../../kv/cost/meter.ts';
import type { ChangePosition, KeyChange } from '../../../kv/records/change-log.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import { latin1ToBytes } from '../../../kv/tables/key-text.ts';
import type { WireWatchEvent } from '../../../wire/messages/watch-events.ts';
import { encodeWatchEvents } from '../../../wire/messages/watch-events.ts';
import type { ServerWatch } from './watch-types.ts';

/** The estimated encoded size of a watch event without its keys and values. */
const EVENT_BYTES = 64;
/** The encoded size of the header of a list of watch events. */
const LIST_BYTES = 5;

/** The most bytes of encoded events that `EventBatchCache` caches for reuse by other watches. */
const MAX_CACHED_BYTES = 8 * 1024 * 1024;

interface EventBatchHeader {
  /** The position in history of the first change in this part. */
  readonly position: ChangePosition;
  readonly revision: Revision;
  /** More parts of this revision follow. */
  readonly more: boolean;
}

export interface EventBatch extends EventBatchHeader {
  readonly events: readonly WireWatchEvent[];
  /** The estimated size of the events. */
  readonly bytes: number;
  /** Returns the events as WebSocket clients get them. They are encoded on the first call. */
  encoded(): Bytes;
}

function createBatch(
  { position, revision, more }: EventBatchHeader,
  events: readonly WireWatchEvent[],
  bytes: number,
): EventBatch {
  let encoded: Bytes | null = null;
  return { position, revision, more, events, bytes, encoded: () => (encoded ??= encodeWatchEvents(events)) };
}

/** Returns the message that carries a part to these watches, which share a connection. */
export function toWatchMessage(
  batch: EventBatch,
  watches: readonly ServerWatch[],
): Extract<ApiResponse, { type: 'events' | 'changes' }> {
  const { revision, more, events, bytes } = batch;
  const ids = watches.map(({ id }) => id);
  if (watches[0]?.isLocal === true) return { type: 'changes', ids, revision, more, events, bytes };
  return { type: 'events', ids, revision, more, events: batch.encoded() };
}

/** The changes that were read from one revision. */
export interface RevisionChanges {
  /** The changes, all of one revision; never empty. */
  readonly changes: readonly KeyChange[];
  /** True if the revision has more changes than those in `changes`. */
  readonly hasMore: boolean;
}

/** Returns a record as a client gets it. */
type WithRemainingMs = (record: KvRecord) => KvRecord;
type DiskMeter = Pick<WorkMeter, 'diskWaitUs'>;

/** Returns a function that tells whether the reads from now on have waited too long for the disk. */
export function limitDiskWait(meter: DiskMeter): () => boolean {
  const maxDiskWaitUs = meter.diskWaitUs + MAX_PAGE_DISK_WAIT_US;
  return () => meter.diskWaitUs >= maxDiskWaitUs;
}

/**
 * Converts the changes of a revision lazily, in parts of about `batchBytes`. A part ends with the event that
 * reaches that size, so it may be larger. It ends early if its values have to be read from a slow disk.
 */
function* toEventBatches(
  { changes, hasMore }: RevisionChanges,
  previous: boolean,
  batchBytes: number,
  withRemainingMs: WithRemainingMs,
  meter: DiskMeter,
): Generator<EventBatch> {
  let hasWaitedTooLong = limitDiskWait(meter);
  let events: WireWatchEvent[] = [];
  let bytes = LIST_BYTES;
  let position = changes[0]?.position ?? 0;
  const revision = changes[0]?.revision ?? 0;
  for (const change of changes) {
    if (bytes >= batchBytes || hasWaitedTooLong()) {
      yield createBatch({ position, revision, more: true }, events, bytes);
      hasWaitedTooLong = limitDiskWait(meter);
      events = [];
      bytes = LIST_BYTES;
      ({ position } = change);
    }
    const event = toWatchEvent(change, previous, withRemainingMs);
    events.push(event);
    const own = event.type === 'put' ? sizeOf(event.record) : event.key.length;
    bytes += EVENT_BYTES + own + sizeOf(event.previous);
  }
  yield createBatch({ position, revision, more: hasMore }, events, bytes);
}

/**
 * Caches encoded events, so that watches that get the same changes share one encoding. The cache key is the
 * change's position in history, or for several changes the identity of their array. Changes that need more
 * than one message are not cached. The cache has a size limit, because thousands of watched ranges may each
 * select different changes.
 */
export class EventBatchCache {
  readonly #withRemainingMs: WithRemainingMs;
  readonly #meter: DiskMeter;
  #cachedBytes = 0;
  readonly #withPrevious = new Map<ChangePosition | readonly KeyChange[], readonly EventBatch[]>();
  readonly #withoutPrevious = new Map<ChangePosition | readonly KeyChange[], readonly EventBatch[]>();

  /** `nowMs` is the cluster time from which the remaining time of records is measured. */
  constructor(nowMs: number, machine: Pick<StateMachine, 'clocks' | 'diskWaitUs'>) {
    this.#withRemainingMs = (record) => machine.clocks.withRemainingMs(record, nowMs);
    this.#meter = machine;
  }

  batchesOf(revisionChanges: RevisionChanges, previous: boolean, batchBytes: number): Iterable<EventBatch> {
    const { changes, hasMore } = revisionChanges;
    const [change] = changes;
    if (change === undefined || hasMore) {
      return toEventBatches(revisionChanges, previous, batchBytes, this.#withRemainingMs, this.#meter);
    }
    const cache = previous ? this.#withPrevious : this.#withoutPrevious;
    const name = changes.length === 1 ? change.position : changes;
    const shared = cache.get(name);
    if (shared !== undefined) return shared;
    const batches = toEventBatches(revisionChanges, previous, batchBytes, this.#withRemainingMs, this.#meter);
    const first = batches.next();
    if (first.done === true) return [];
    if (first.value.more) return prepend(first.value, batches);
    this.#cachedBytes += first.value.bytes;
    if (this.#cachedBytes > MAX_CACHED_BYTES) {
      this.#withPrevious.clear();
      this.#withoutPrevious.clear();
      this.#cachedBytes = first.value.bytes;
    }
    cache.set(name, [first.value]);
    return [first.value];
  }
}

function* prepend(first: EventBatch, others: Iterable<EventBatch>): Generator<EventBatch> {
  yield first;
  yield* others;
}

function toWatchEvent(
  change: KeyChange,
  previous: boolean,
  withRemainingMs: WithRemainingMs,
): WireWatchEvent {
  const replaced = previous ? change.before() : null;
  const before = replaced && withRemainingMs(replaced);
  const record = change.after();
  if (record !== null) return { type: 'put', record: withRemainingMs(record), previous: before };
  return { type: 'delete', key: latin1ToBytes(change.text), revision: change.revision, previous: before };
}

function sizeOf(record: KvRecord | null): number {
  return record === null ? 0 : record.key.length + record.value.length;
}

/** Groups changes by revision. `isCut` is true if `changes` ends in the middle of a revision. */
export function* groupByRevision(changes: readonly KeyChange[], isCut: boolean): Generator<RevisionChanges> {
  let start = 0;
  for (let at = 1; at <= changes.length; at += 1) {
    if (changes[at]?.revision === changes[start]?.revision) continue;
    yield { changes: changes.slice(start, at), hasMore: isCut && at === changes.length };
    start = at;
  }
}
