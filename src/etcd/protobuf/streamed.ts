/**
 * Parts of a response that are not kept in memory. etcd returns a range of any size in one message, so such a
 * part is read while it is sent. Protocol Buffers puts the length before a message, so there the part is read
 * twice.
 */

import { isBytes } from '../../wire/bytes/is-bytes.ts';
import type { PartialMessage } from './message.ts';

/** The values of a field, read in pages. Each call of `pages` must yield the same values. */
export class StreamedItems<Item> {
  readonly pages: () => AsyncIterable<readonly Item[]>;

  constructor(pages: () => AsyncIterable<readonly Item[]>) {
    this.pages = pages;
  }
}

/** Reads all items into memory. Only for lists that are known to be short. */
export async function toList<Item>(items: readonly Item[] | StreamedItems<Item>): Promise<readonly Item[]> {
  if (!(items instanceof StreamedItems)) return items;
  const list: Item[] = [];
  for await (const page of items.pages()) list.push(...page);
  return list;
}

/**
 * Like `PartialMessage`, but a nested message or a list may be streamed. It must then have at least one item.
 */
export type ResponseDraft<T> = T extends Uint8Array | string | number | bigint | boolean
  ? T
  : T extends readonly (infer Item)[]
    ? readonly ResponseDraft<Item>[] | StreamedItems<PartialMessage<Item>>
    : {
        readonly [Name in keyof T]?:
          | ResponseDraft<T[Name]>
          | (T[Name] extends { readonly key: Uint8Array } | undefined
              ? StreamedItems<PartialMessage<NonNullable<T[Name]>>>
              : never)
          | undefined;
      };

/** Encoded bytes that are produced on demand. */
export class StreamedBytes {
  readonly chunks: () => AsyncIterable<Uint8Array>;
  #length: Promise<number> | null = null;

  constructor(chunks: () => AsyncIterable<Uint8Array>) {
    this.chunks = chunks;
  }

  async length(): Promise<number> {
    this.#length ??= this.#measure();
    return await this.#length;
  }

  async #measure(): Promise<number> {
    let length = 0;
    for await (const chunk of this.chunks()) length += chunk.length;
    return length;
  }
}

export type EncodedPart = Uint8Array | StreamedBytes;

export function totalLength(parts: readonly (Uint8Array | string)[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0);
}

/** Returns the part that precedes `parts` and contains their length. */
export function lengthPrefix(
  parts: readonly EncodedPart[],
  encode: (length: number) => Uint8Array,
): EncodedPart {
  if (parts.every(isBytes)) return encode(totalLength(parts));
  return new StreamedBytes(async function* () {
    let length = 0;
    for (const part of parts) length += isBytes(part) ? part.length : await part.length();
    yield encode(length);
  });
}
