/**
 * Encodes a large message in steps, so that the event loop can run other work in between. etcd returns a range of any
 * size in one message, and encoding 300,000 records takes longer than an election timeout.
 */
import { asList, MessageType, valueToEncode, type NamedField } from './message.ts';
import { newWriter } from './wire.ts';

/** Awaited before each encoding step, so that other work can run first. */
type YieldToEventLoop = () => Promise<void>;

/** The number of fields that are encoded in one step, which takes about half a millisecond. */
const STEP_FIELDS = 2_048;
/** For estimating the cost of encoding: copying this many bytes takes as long as encoding one field. */
const BYTES_PER_FIELD = 256;

/** Whether the message must be encoded in several steps, because its estimated cost exceeds `STEP_FIELDS`. */
export function isLargeMessage(draft: unknown): boolean {
  return encodingCost(draft) > STEP_FIELDS;
}

/** Estimates the cost of encoding a value, as a number of fields. Stops counting once it exceeds `STEP_FIELDS`. */
function encodingCost(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 1;
  if (value instanceof Uint8Array) return 1 + value.length / BYTES_PER_FIELD;
  let cost = 1;
  for (const each of Array.isArray(value) ? value : Object.values(value)) {
    cost += encodingCost(each);
    if (cost > STEP_FIELDS) break;
  }
  return cost;
}

/**
 * A unit of encoding work: either consecutive values of one field that fit into one step (`items`), or one nested
 * message that needs several steps (`long`).
 */
type EncodingStep =
  | { readonly items: readonly unknown[] }
  | { readonly long: unknown; readonly type: MessageType<unknown> };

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

export function totalLength(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0);
}

/** Encodes a message in steps. The returned parts, concatenated, equal the result of `MessageType.encode`. */
export async function encodeInSteps<T>(
  type: MessageType<T>,
  draft: unknown,
  pause: YieldToEventLoop,
): Promise<Uint8Array[]> {
  const parts: Uint8Array[] = [];
  for (const row of type.rows) {
    const value = valueToEncode(draft, row);
    if (value === undefined) continue;
    for (const run of splitIntoSteps(row, value)) {
      await pause();
      const to = newWriter();
      if ('items' in run) {
        for (const item of run.items) row.type.write(to.uint32(row.tag), item);
        parts.push(to.finish());
      } else {
        const nested = await encodeInSteps(run.type, run.long, pause);
        parts.push(to.uint32(row.tag).uint32(totalLength(nested)).finish(), ...nested);
      }
    }
  }
  return parts;
}

/** Encodes a message as JSON in steps. The returned parts, concatenated, are the UTF-8 text of `MessageType.toJson`. */
export async function stringifyInSteps<T>(
  type: MessageType<T>,
  draft: unknown,
  pause: YieldToEventLoop,
): Promise<Uint8Array[]> {
  const parts: Uint8Array[] = [Buffer.from('{')];
  for (const row of type.rows) {
    const value = valueToEncode(draft, row);
    if (value === undefined) continue;
    let before = `${parts.length > 1 ? ',' : ''}"${row.name}":${row.rule === 'many' ? '[' : ''}`;
    for (const run of splitIntoSteps(row, value)) {
      await pause();
      if ('items' in run) {
        parts.push(
          Buffer.from(before + run.items.map((item) => JSON.stringify(row.type.toJson(item))).join(',')),
        );
      } else {
        parts.push(Buffer.from(before), ...(await stringifyInSteps(run.type, run.long, pause)));
      }
      before = ',';
    }
    if (row.rule === 'many') parts.push(Buffer.from(']'));
  }
  return [...parts, Buffer.from('}')];
}
