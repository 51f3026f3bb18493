import { messageOf } from '../../base/thrown.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { bytesToJson, toBase64Json } from '../../wire/bytes/json-bytes.ts';
import { lenientDecoder } from '../../wire/bytes/text-coders.ts';
import { QuorateError } from '../../wire/errors.ts';
import { describeWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import type { KvRecord } from '../../wire/messages/client-protocol.ts';
import { checkReadHasNoOptions } from './checked-options.ts';
import { type Codec, IDENTITY_CODEC, stripByteOrderMark } from './codec.ts';
import { keyText } from './keys.ts';
import { tagOf } from './plain-data.ts';
import { defineCustomInspect } from './print.ts';
import { createValidator, type StandardSchema } from './schema.ts';
import type { JsonDecoded } from './value-types.ts';

/** The JSON form of an {@link Entry}. */
export interface EntryJson {
  /** The key, relative to the namespace. */
  readonly key: string;
  /** The decoded value. Without a codec, the text, or `{ b64: … }` if it is not UTF-8. */
  readonly value?: unknown;
  /** Replaces `value` if the codec cannot decode it. */
  readonly error?: 'VALUE_INVALID';
  /** The revision that created the key. */
  readonly createRevision: number;
  /** The revision of the key's last put. */
  readonly modRevision: number;
  /** The number of puts since the key was created. */
  readonly version: number;
  /** The lease ID as a decimal string; `'0'` if the key has no lease. */
  readonly lease: string;
  /** The remaining TTL in milliseconds, if the key has one. */
  readonly remainingMs?: number;
}

/**
 * The options of the read that an entry comes from. With `keysOnly`, it has no value that a codec could
 * decode.
 */
export interface EntrySource {
  readonly keysOnly?: boolean | undefined;
}

/**
 * A key with its value and metadata, as returned by a read or a watch.
 *
 * `console.log(entry)`, `JSON.stringify(entry)` and `{ ...entry }` contain the decoded value. If decoding
 * fails, the first two show `error` instead, and spreading throws. `text()`, `json()` and `valueBytes` bypass
 * the codec.
 *
 * @typeParam Out - The type of the values that reads return.
 */
export class Entry<Out = Uint8Array> {
  /**
   * The key as text; `keyBytes` has its exact bytes. Both omit the prefix of the namespace, if there is one.
   *
   * If the key is not valid UTF-8, each invalid byte appears as a lone surrogate (U+DC80 to U+DCFF). All SDK
   * methods convert such text back to the original bytes.
   */
  readonly key: string;
  /** The exact bytes of the key, without the prefix of the namespace. */
  readonly keyBytes: Uint8Array;
  /**
   * The value, decoded by the codec; the raw bytes if no codec is set. Throws `VALUE_INVALID` if decoding
   * fails. The value is decoded on first access, so that one invalid value does not fail a whole scan or
   * watch.
   */
  declare readonly value: Out;
  /**
   * The stored value. Empty if the entry comes from a scan with `keysOnly`. With a codec, `{ ...entry }`
   * omits it.
   */
  declare readonly valueBytes: Uint8Array;
  /** The revision that created the key. A key that is deleted and put again gets a new `createRevision`. */
  readonly createRevision: number;
  /** The revision of the key's last put. Pass it as the `ifRevision` option for a compare-and-swap. */
  readonly modRevision: number;
  /** Number of puts since the key was created; the first is 1. */
  readonly version: number;
  /** The ID of the lease that the key is attached to; `0n` if there is none. */
  readonly lease: bigint;
  /**
   * The remaining TTL in milliseconds when the node sent this entry; `undefined` if the key has no TTL. The
   * value does not count down, even in a cache. 0 means that the key is about to be deleted.
   */
  readonly remainingMs: number | undefined;
  readonly #codec: Codec<never, Out>;
  #decoded: { readonly value: Out } | null = null;

  /** Each entry has this getter as its own property, because `{ ...entry }` skips the getters of a class. */
  static readonly #VALUE: PropertyDescriptor = {
    enumerable: true,
    get(this: Entry<unknown>): unknown {
      return this.#decode();
    },
  };

  static {
    defineCustomInspect(this, (entry: Entry<unknown>) => {
      const { key, createRevision, modRevision, version, remainingMs, lease } = entry;
      const metadata = { createRevision, modRevision, version, remainingMs };
      return { key, ...entry.#shownValue(), ...metadata, lease: lease === 0n ? undefined : lease };
    });
  }

  /** Copies the bytes, so that the entry does not keep the whole network frame in memory. @internal */
  constructor(record: KvRecord, prefixLength: number, codec: Codec<never, Out>, { keysOnly }: EntrySource) {
    this.keyBytes = new Uint8Array(record.key.subarray(prefixLength));
    this.key = keyText(this.keyBytes);
    const isRaw = Object.is(codec, IDENTITY_CODEC);
    Object.defineProperty(this, 'valueBytes', { value: new Uint8Array(record.value), enumerable: isRaw });
    this.createRevision = record.createRevision;
    this.modRevision = record.modRevision;
    this.version = record.version;
    this.lease = record.lease;
    this.remainingMs = record.remainingMs;
    this.#codec = codec;
    if (isRaw) {
      this.value = codec.decode(this.valueBytes);
    } else {
      Object.defineProperty(this, 'value', keysOnly ? { ...Entry.#VALUE, enumerable: false } : Entry.#VALUE);
    }
  }

  /** Returns the value decoded as UTF-8 text. */
  text(): string {
    checkReadHasNoOptions(arguments[0]);
    return lenientDecoder.decode(this.valueBytes);
  }

  /**
   * Parses the value as JSON. The result is not validated against `T`, the type that was written.
   *
   * @throws `SyntaxError` if the value is not valid JSON.
   */
  json<T = unknown>(): JsonDecoded<T>;
  /**
   * Parses the value as JSON, and returns the schema's output for it.
   *
   * @param schema - A synchronous Standard Schema.
   * @throws
   * - `SyntaxError` if the value is not valid JSON.
   * - `VALUE_INVALID` if the value does not match `schema`.
   */
  json<T>(schema: StandardSchema<unknown, T>): T;
  json(schema?: StandardSchema): unknown {
    checkReadHasNoOptions(arguments[1]);
    const parsed: unknown = JSON.parse(stripByteOrderMark(this.text()));
    return schema === undefined ? parsed : createValidator(schema)(parsed);
  }

  /**
   * Returns the object that `JSON.stringify` serializes, with the decoded value. Bigints, including the lease
   * ID, become decimal strings, sets and maps become arrays, and a Uint8Array becomes `{ b64: … }`.
   */
  toJSON(): EntryJson {
    const { key, createRevision, modRevision, version, lease, remainingMs } = this;
    const { value, error } = this.#shownValue();
    // The error message can quote the stored value, so it must not reach an HTTP response.
    const decoded = error === undefined ? { value } : { error: 'VALUE_INVALID' };
    const shown = this.#codec === IDENTITY_CODEC ? { value: bytesToJson(this.valueBytes) } : decoded;
    const fields = { key, ...shown, createRevision, modRevision, version, lease, remainingMs };
    return JSON.parse(JSON.stringify(fields, replaceNonJson));
  }

  /**
   * Returns what to print or serialize. With a codec this is never the stored text, from which a schema may
   * strip secrets.
   */
  #shownValue(): { readonly value?: unknown; readonly error?: string } {
    try {
      return Object.keys(this).includes('value') ? { value: this.value } : {};
    } catch (error) {
      return { error: messageOf(error) };
    }
  }

  #decode(): Out {
    try {
      this.#decoded ??= { value: this.#codec.decode(this.valueBytes) };
      return this.#decoded.value;
    } catch (cause) {
      const why = messageOf(cause);
      const message = `the value of ${describeWaitQueue(this.key)} (revision ${this.modRevision}) cannot be decoded: ${why}`;
      throw new QuorateError('VALUE_INVALID', message, { cause });
    }
  }
}

function replaceNonJson(this: Record<string, unknown>, key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  // For a Buffer, `value` is already the result of its `toJSON` method.
  const bytes = isBytes(value) ? value : this[key];
  if (isBytes(bytes)) return toBase64Json(bytes);
  return ['Set', 'Map'].includes(tagOf(value)) ? Array.from(Object(value)) : value;
}
