/**
 * Encodes a large message in steps, so that the event loop can run other work in between. etcd returns a
 * range of any size in one message, and encoding 300,000 records takes longer than an election timeout.
 */

import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { asList, MessageType, type NamedField, type PartialMessage, valueToEncode } from './message.ts';
import {
  type EncodedPart,
  lengthPrefix,
  type ResponseDraft,
  StreamedBytes,
  StreamedItems,
} from './streamed.ts';
import { newWriter } from './wire.ts';

/** Awaited before each encoding step, so that other work can run first. */
type YieldToEventLoop = () => Promise<void>;

/** The number of fields that are encoded in one step, which takes about half a millisecond. */
const STEP_FIELDS = 2_048;
/** For estimating the cost of encoding: copying this many bytes takes as long as encoding one field. */
const BYTES_PER_FIELD = 256;

/** Whether the message can be encoded in one step. It then has no streamed field. */
export function isSmallMessage<T>(draft: ResponseDraft<T> | PartialMessage<T>): draft is PartialMessage<T> {
  return encodingCost(draft) <= STEP_FIELDS;
}

/**
 * Estimates the cost of encoding a value, as a number of fields. Stops counting once it exceeds
 * `STEP_FIELDS`.
 */
function encodingCost(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 1;
  if (isBytes(value)) return 1 + value.length / BYTES_PER_FIELD;
  if (value instanceof StreamedItems) return Infinity;
  let cost = 1;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length && cost <= STEP_FIELDS; at += 1) cost += encodingCost(value[at]);
    return cost;
  }
  for (const name in value) if (cost <= STEP_FIELDS) cost += encodingCost(Reflect.get(value, name));
  return cost;
}

/**
 * A unit of encoding work: either consecutive values of one field that fit into one step (`items`), or one
 * nested message that needs several steps (`long`).
 */
type EncodingStep =
  { readonly items: readonly unknown[] } | { readonly long: unknown; readonly type: MessageType<unknown> };

function* splitIntoSteps({ rule, type }: NamedField, value: unknown): Generator<EncodingStep> {
  let items: unknown[] = [];
  let cost = 0;
  for (const item of rule === 'many' ? asList(value) : [value]) {
    const itemCost = encodingCost(item);
    if (items.length > 0 && cost + itemCost > STEP_FIELDS) {
      yield { items };
      items = [];
      cost = 0;
    }
    if (itemCost > STEP_FIELDS && type instanceof MessageType) {
      yield { long: item, type };
    } else {
      items.push(item);
      cost += itemCost;
    }
  }
  if (items.length > 0) yield { items };
}

/** Encodes a message in steps. The returned parts, concatenated, equal the result of `MessageType.encode`. */
export async function encodeIncrementally<T>(
  type: MessageType<T>,
  draft: unknown,
  pause: YieldToEventLoop,
): Promise<EncodedPart[]> {
  const parts: EncodedPart[] = [];
  for (const row of type.rows) {
    const value = valueOf(draft, row);
    if (value === undefined) continue;
    const encode = (items: readonly unknown[]): Uint8Array => {
      const to = newWriter();
      for (const item of items) row.type.write(to.uint32(row.tag), item);
      return to.finish();
    };
    if (value instanceof StreamedItems) {
      parts.push(encodePages(value, encode, pause));
      continue;
    }
    for (const run of splitIntoSteps(row, value)) {
      await pause();
      if ('items' in run) {
        parts.push(encode(run.items));
      } else {
        const nested = await encodeIncrementally(run.type, run.long, pause);
        parts.push(lengthPrefix(nested, (length) => newWriter().uint32(row.tag).uint32(length).finish()));
        for (const part of nested) parts.push(part);
      }
    }
  }
  return parts;
}

/**
 * Encodes a message as JSON in steps. The returned parts, concatenated, are the UTF-8 text of
 * `MessageType.toJson`.
 */
export async function stringifyIncrementally<T>(
  type: MessageType<T>,
  draft: unknown,
  pause: YieldToEventLoop,
): Promise<EncodedPart[]> {
  const parts: EncodedPart[] = [Buffer.from('{')];
  for (const row of type.rows) {
    const value = valueOf(draft, row);
    if (value === undefined) continue;
    const name = `${parts.length > 1 ? ',' : ''}"${row.name}":${row.rule === 'many' ? '[' : ''}`;
    const encode = (items: readonly unknown[], isFirst: boolean): Uint8Array =>
      Buffer.from(
        (isFirst ? name : ',') + items.map((item) => JSON.stringify(row.type.toJson(item))).join(','),
      );
    if (value instanceof StreamedItems) {
      parts.push(encodePages(value, encode, pause));
    } else {
      let isFirst = true;
      for (const run of splitIntoSteps(row, value)) {
        await pause();
        parts.push(encode('items' in run ? run.items : [], isFirst));
        if ('long' in run) {
          for (const part of await stringifyIncrementally(run.type, run.long, pause)) parts.push(part);
        }
        isFirst = false;
      }
    }
    if (row.rule === 'many') parts.push(Buffer.from(']'));
  }
  return [...parts, Buffer.from('}')];
}

function valueOf(draft: unknown, row: NamedField): unknown {
  const value: unknown = Reflect.get(Object(draft), row.name);
  return value instanceof StreamedItems ? value : valueToEncode(draft, row);
}

/** Encodes one page in each step. The node limits the size of a page. */
function encodePages(
  { pages }: StreamedItems<unknown>,
  encode: (items: readonly unknown[], isFirst: boolean) => Uint8Array,
  pause: YieldToEventLoop,
): StreamedBytes {
  return new StreamedBytes(async function* () {
    let isFirst = true;
    for await (const page of pages()) {
      if (page.length === 0) continue;
      await pause();
      yield encode(page, isFirst);
      isFirst = false;
    }
  });
}
