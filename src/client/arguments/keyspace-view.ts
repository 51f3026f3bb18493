/** Applies a namespace and a codec: adds and removes the key prefix, and encodes and decodes values. */

import { messageOf } from '../../base/thrown.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { checkWaitQueueName, type WaitQueueKind } from '../../wire/keys/wait-queue-keys.ts';
import type { KeyRange, KvRecord } from '../../wire/messages/client-protocol.ts';
import { checkBoolean } from './checked-options.ts';
import type { Codec } from './codec.ts';
import { IDENTITY_CODEC } from './codec.ts';
import { checkDeleteBounds, type DeleteRange, expandAll } from './delete-ranges.ts';
import { Entry, type EntrySource } from './entry.ts';
import { type BoundedRange, hiddenRangesOf, visibleSubranges } from './internal-keys.ts';
import type { Key } from './keys.ts';
import { keyBytes, keyText, rangeBoundBytes } from './keys.ts';
import type { Range } from './ranges.ts';
import { keyOrRangeToWire, rangeAfter, toKeyRange } from './ranges.ts';
import type { Value } from './values.ts';
import { valueBytes } from './values.ts';

/**
 * The size limits that the nodes report. The fields are undefined before the first connection, and the client
 * then leaves these checks to the node.
 */
export interface SizeLimits {
  readonly maxKeyBytes?: number | undefined;
  readonly maxValueBytes?: number | undefined;
  readonly maxRequestBytes?: number | undefined;
}

/** Not a symbol, because the types of the packages `quorate-kv` and `quorate-kv-client` must be interchangeable. */
export const VIEW_PROPERTY = '~view';

/** A client, or a view returned by its `namespace` or `withCodec` method. */
export interface HasKeyspaceView<In, Out> {
  /** @internal */
  readonly [VIEW_PROPERTY]: KeyspaceView<In, Out>;
}

export class KeyspaceView<In, Out> {
  readonly #limits: () => SizeLimits;
  /** The key prefix of the namespace; undefined for the whole store. */
  readonly #prefix: Uint8Array | undefined;
  readonly codec: Codec<In, Out>;

  constructor(limits: () => SizeLimits, codec: Codec<In, Out>, prefix?: Uint8Array) {
    this.#limits = limits;
    this.codec = codec;
    this.#prefix = prefix;
  }

  /** Returns the view of a nested namespace: `prefix` is appended to this view's prefix. */
  withPrefix(prefix: Key): KeyspaceView<In, Out> {
    return new KeyspaceView(
      this.#limits,
      this.codec,
      rangeBoundBytes(prefix, this.#limits().maxKeyBytes, this.#prefix),
    );
  }

  withCodec<NewIn, NewOut>(codec: Codec<NewIn, NewOut>): KeyspaceView<NewIn, NewOut> {
    return new KeyspaceView(this.#limits, codec, this.#prefix);
  }

  get limits(): SizeLimits {
    return this.#limits();
  }

  /** Identifies the client: all of its views share its function for the limits. */
  get client(): object {
    return this.#limits;
  }

  hasSameClient(other: KeyspaceView<never, unknown> | undefined): boolean {
    return other !== undefined && other.#limits === this.#limits;
  }

  /** Returns the view of another namespace or codec, for a part of a transaction. */
  switchTo<NewIn, NewOut>(keys: HasKeyspaceView<NewIn, NewOut>): KeyspaceView<NewIn, NewOut> {
    if (this.hasSameClient(keys?.[VIEW_PROPERTY])) return keys[VIEW_PROPERTY];
    const message = '"in" requires a namespace from the same client, such as db.namespace("users/")';
    throw invalidArgumentError(message);
  }

  /** The prefix of the namespace as text; empty for the whole store. */
  get prefixText(): string {
    return this.#prefix === undefined ? '' : keyText(this.#prefix);
  }

  /**
   * Returns the name that a lock, election, semaphore or queue of this namespace has in the whole store. The
   * prefix goes before the name, where the permission `use PREFIX*` expects it.
   */
  fullName(kind: WaitQueueKind, name: string): string {
    return checkWaitQueueName(kind, name, this.prefixText);
  }

  key(key: Key): Uint8Array {
    return keyBytes(key, this.#limits().maxKeyBytes, this.#prefix);
  }

  /** Returns the text of a stored key, without the namespace's prefix. */
  nameOf(key: Uint8Array): string {
    return keyText(key.subarray(this.#prefix?.length ?? 0));
  }

  /** Whether a stored key belongs to this namespace. */
  contains(key: Uint8Array): boolean {
    return this.#prefix?.every((byte, at) => byte === key[at]) ?? true;
  }

  range(range: Range): KeyRange {
    return toKeyRange(range, this.#limits().maxKeyBytes, this.#prefix);
  }

  target(target: Key | Range): KeyRange {
    return keyOrRangeToWire(target, this.#limits().maxKeyBytes, this.#prefix);
  }

  /** Returns the ranges of internal keys that `target` leaves out. */
  hiddenIn(target: Key | Range): readonly BoundedRange[] {
    if (typeof target === 'string' || isBytes(target)) return [];
    const range = this.range(target);
    return checkBoolean('includeInternal', target.includeInternal, false) ? [] : hiddenRangesOf(range);
  }

  /** Returns the parts of `target` around the internal keys that it leaves out. */
  parts(target: Key | Range): readonly KeyRange[] {
    return visibleSubranges(this.target(target), this.hiddenIn(target));
  }

  /** Returns the same as `parts`, but rejects a single key. */
  partsOfRange(range: Range): readonly KeyRange[] {
    return visibleSubranges(this.range(range), this.hiddenIn(range));
  }

  /** Returns the same as `parts`, for a delete. Every way to delete a range must call this method. */
  partsToDelete(target: Key | DeleteRange): readonly KeyRange[] {
    if (typeof target === 'string' || isBytes(target)) return this.parts(target);
    const parts = this.parts(expandAll(target));
    checkDeleteBounds(target, this.prefixText);
    return parts;
  }

  /** Returns the keys of a range that follow a pagination cursor; null if there are none. */
  after(range: KeyRange, cursor: Key | null | undefined, reverse: boolean): KeyRange | null {
    if (cursor === undefined || cursor === null) return range;
    return rangeAfter(range, rangeBoundBytes(cursor, this.#limits().maxKeyBytes, this.#prefix), reverse);
  }

  value(value: In): Uint8Array {
    return valueBytes(this.#encode(value), this.#limits().maxValueBytes);
  }

  entry(record: KvRecord, source: EntrySource = {}): Entry<Out> {
    return new Entry(record, this.#prefix?.length ?? 0, this.codec, source);
  }

  /** Converts a record to an `Entry`. Returns undefined if there is no record. */
  entryOrNone(record: KvRecord | null | undefined): Entry<Out> | undefined {
    return record === null || record === undefined ? undefined : this.entry(record);
  }

  #encode(value: In): Value {
    try {
      return this.codec.encode(value);
    } catch (cause) {
      const why = messageOf(cause);
      const details = QuorateError.is(cause) ? cause.details : {};
      throw new QuorateError('INVALID_ARGUMENT', `the value cannot be encoded: ${why}`, { cause, details });
    }
  }
}

/** The view without a namespace prefix and without a codec. */
export const ROOT_KEYSPACE_VIEW: KeyspaceView<Value, Uint8Array> = new KeyspaceView(
  () => ({}),
  IDENTITY_CODEC,
);
