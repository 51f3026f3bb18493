import type { KvRecord } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { describeWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import { type Codec, IDENTITY_CODEC, stripByteOrderMark } from './codec.ts';
import { keyText } from './keys.ts';
import { defineCustomInspect } from './print.ts';
import { lenientDecoder, strictDecoder } from '../../wire/bytes/text-coders.ts';
import { messageOf } from '../../wire/thrown.ts';
import { type StandardSchema, createValidator } from './schema.ts';

export interface EntryJson {
  readonly key: string;
  readonly value: string | { readonly b64: string };
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: string;
  readonly remainingMs?: number;
}

/** The options of the read that an entry comes from. With `keysOnly`, it has no value that a codec could decode. */
export interface EntrySource {
  readonly keysOnly?: boolean | undefined;
}

/**
 * A key with its value and metadata, as returned by a read. An entry copies its bytes, so that it does not keep the
 * whole network frame in memory.
 */
export class Entry<Out = Uint8Array> {
  /**
   * The key as text; `keyBytes` has its exact bytes. Both omit the prefix of the namespace, if there is one.
   *
   * If the key is not valid UTF-8, each invalid byte appears as a lone surrogate (U+DC80 to U+DCFF). All SDK methods
   * convert such text back to the original bytes.
   */
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /**
   * The value, decoded by the codec; the raw bytes if no codec is set. Throws VALUE_INVALID if decoding fails. The
   * value is decoded on first access, so that one invalid value does not fail a whole scan or watch.
   */
  declare readonly value: Out;
  /** The stored value. Empty if the entry comes from a scan with `keysOnly`. */
  readonly valueBytes: Uint8Array;
  /** The revision that created the key. A key that is deleted and put again gets a new `createRevision`. */
  readonly createRevision: number;
  /** The revision of the key's last put. Pass it as the `ifRevision` option for a compare-and-swap. */
  readonly modRevision: number;
  /** Number of puts since the key was created; the first is 1. */
  readonly version: number;
  /** The id of the lease that the key is attached to; 0n if there is none. */
  readonly lease: bigint;
  /**
   * The milliseconds that the key had left when the node sent this entry; undefined if it has no TTL. 0 means
   * that the key is about to be deleted.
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
      return { key, value: entry.#printedValue(), ...metadata, lease: lease === 0n ? undefined : lease };
    });
  }

  constructor(record: KvRecord, prefixLength: number, codec: Codec<never, Out>, { keysOnly }: EntrySource) {
    this.keyBytes = new Uint8Array(record.key.subarray(prefixLength));
    this.key = keyText(this.keyBytes);
    this.valueBytes = new Uint8Array(record.value);
    this.createRevision = record.createRevision;
    this.modRevision = record.modRevision;
    this.version = record.version;
    this.lease = record.lease;
    this.remainingMs = record.remainingMs;
    this.#codec = codec;
    if (this.#codec === IDENTITY_CODEC) this.value = codec.decode(this.valueBytes);
    else
      Object.defineProperty(this, 'value', keysOnly ? { ...Entry.#VALUE, enumerable: false } : Entry.#VALUE);
  }

  /** Returns the value decoded as UTF-8 text. */
  text(): string {
    return lenientDecoder.decode(this.valueBytes);
  }

  /**
   * Parses the value as JSON. Throws a SyntaxError if it is not valid JSON, and VALUE_INVALID if it does not match
   * `schema`. Without a schema, the type `T` is not checked.
   */
  json<T = unknown>(schema?: StandardSchema<unknown, T>): T {
    const parsed: T = JSON.parse(stripByteOrderMark(this.text()));
    return schema === undefined ? parsed : createValidator(schema)(parsed);
  }

  /**
   * Returns the object that `JSON.stringify` serializes. The value becomes text, or `{ b64: … }` if it is not UTF-8.
   * The lease id becomes a decimal string. The HTTP API and the command line use the same format.
   */
  toJSON(): EntryJson {
    const { key, createRevision, modRevision, version, lease, remainingMs } = this;
    const value = textOrBase64(this.valueBytes);
    const json = { key, value, createRevision, modRevision, version, lease: String(lease) };
    return remainingMs === undefined ? json : { ...json, remainingMs };
  }

  /** Returns the decoded value. Without a codec, or if it fails, returns the text, or the bytes if they are not UTF-8. */
  #printedValue(): unknown {
    try {
      if (this.#codec !== IDENTITY_CODEC) return this.value;
    } catch {
      // Printing must not throw. The stored value shows why it cannot be decoded.
    }
    try {
      return strictDecoder.decode(this.valueBytes);
    } catch {
      return this.valueBytes;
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

function textOrBase64(bytes: Uint8Array): EntryJson['value'] {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return { b64: btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join('')) };
  }
}
