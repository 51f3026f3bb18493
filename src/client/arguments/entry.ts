import type { KvRecord } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { type Codec, withoutMark } from './codec.ts';
import { keyText } from './keys.ts';
import { lenientDecoder, strictDecoder } from '../../wire/bytes/text-coders.ts';

export interface EntryJson {
  readonly key: string;
  readonly value: string | { readonly b64: string };
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: string;
}

/**
 * A record as it was at the revision at which it was read. It has a copy of its bytes and keeps no larger buffer in
 * memory.
 */
export class Entry<Out = Uint8Array> {
  /**
   * The key as text. In a key that is not UTF-8, a lone surrogate (U+DC80 to U+DCFF) stands for each invalid byte;
   * every method accepts this text for the same key. `keyBytes` has the exact bytes. In a namespace both are without
   * its prefix.
   */
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /** The stored value. Empty if only keys were asked for. */
  readonly valueBytes: Uint8Array;
  /** The revision that created the key. After a delete, the next put creates it again. */
  readonly createRevision: number;
  /** The revision of the last put, for `ifRevision`. */
  readonly modRevision: number;
  /** Number of puts since the key was created; the first is 1. */
  readonly version: number;
  /** The lease that the key belongs to; 0n without one. */
  readonly lease: bigint;
  readonly #codec: Codec<never, Out>;
  #decoded: { readonly value: Out } | null = null;

  constructor(record: KvRecord, prefixLength: number, codec: Codec<never, Out>) {
    this.keyBytes = new Uint8Array(record.key.subarray(prefixLength));
    this.key = keyText(this.keyBytes);
    this.valueBytes = new Uint8Array(record.value);
    this.createRevision = record.createRevision;
    this.modRevision = record.modRevision;
    this.version = record.version;
    this.lease = record.lease;
    this.#codec = codec;
  }

  /**
   * The value as the codec decodes it, or its bytes without a codec. Decoded when it is first read, so that one invalid
   * value does not end a scan or a watch. Throws VALUE_INVALID with the name of the key.
   */
  get value(): Out {
    this.#decoded ??= { value: this.#decode() };
    return this.#decoded.value;
  }

  /** The value as UTF-8. */
  text(): string {
    return lenientDecoder.decode(this.valueBytes);
  }

  /** Parses the value as JSON. Throws a SyntaxError if it is not valid JSON. The type `T` is not checked. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- that is what the sentence above says
  json<T = unknown>(): T {
    return JSON.parse(withoutMark(this.text()));
  }

  /**
   * Returns the form for `JSON.stringify`: the value as text, or as `{ b64: … }` if it is not UTF-8, and the lease id
   * as a decimal string. The HTTP API and the command line use the same form.
   */
  toJSON(): EntryJson {
    const { key, createRevision, modRevision, version, lease } = this;
    const value = textOrBase64(this.valueBytes);
    return { key, value, createRevision, modRevision, version, lease: String(lease) };
  }

  #decode(): Out {
    try {
      return this.#codec.decode(this.valueBytes);
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : String(cause);
      const message = `the value of "${this.key}" (revision ${this.modRevision}) cannot be decoded: ${why}`;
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
