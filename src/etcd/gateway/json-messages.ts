/** Parses a request body that consists of a sequence of JSON objects. */
import { etcdError } from '../contract/status.ts';
import { DEPTH_MAX, FIELDS_MAX, MalformedMessage, TooManyFields } from '../protobuf/wire.ts';
import type { Json } from '../protobuf/types.ts';

const [QUOTE, BACKSLASH, OPEN_LIST, CLOSE_LIST, OPEN, CLOSE, COMMA] = Buffer.from('"\\[]{},');
/** Matches an integer of 16 or more digits, such as a lease id. `JSON.parse` may round such integers. */
const LONG_NUMBER = /^-?\d{16,}$/u;
const HAS_LONG_NUMBER = /[\s:[,]-?\d{16}/u;
/** Matches a whole JSON string or number. Matching whole tokens skips digits in strings, and keeps the scan linear. */
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/gsu;

interface Bounds {
  /** The maximum size of one JSON object. */
  readonly bytesMax: number;
  /** Called with the number of bytes that are buffered for an incomplete object, for memory accounting. */
  readonly held: (bytes: number) => void;
  /** Awaited before each chunk of the body is parsed, so that other work on the event loop can run first. */
  readonly turn: () => Promise<void>;
}

/**
 * Yields each JSON object in `body` as soon as it is complete. Throws `MalformedMessage`, `TooManyFields` or
 * `EtcdError`.
 */
export async function* jsonMessagesIn(
  body: AsyncIterable<unknown>,
  { bytesMax, held, turn }: Bounds,
): AsyncGenerator<Json> {
  const message = new Collector(bytesMax);
  try {
    for await (const chunk of body) {
      if (!(chunk instanceof Uint8Array)) throw new TypeError('a stream of bytes');
      await turn();
      yield* message.add(chunk);
      held(message.length);
    }
  } finally {
    held(0);
  }
  if (message.length > 0) throw new MalformedMessage('unexpected EOF');
}

/** Splits a byte stream into JSON objects by tracking the nesting depth of brackets. */
class Collector {
  readonly #bytesMax: number;
  #buffer = Buffer.alloc(0);
  /** The number of bytes that are buffered for the current, incomplete object. */
  length = 0;
  #depth = 0;
  /** Estimated number of fields in the current object: the count of its opening brackets and commas. */
  #fields = 0;
  #isText = false;
  #isEscaped = false;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  *add(chunk: Uint8Array): Iterable<Json> {
    let start = 0;
    for (let at = 0; at < chunk.length; at += 1) {
      const byte = chunk[at] ?? 0;
      if (this.length === 0 && at === start && isSpace(byte)) start += 1;
      else if (this.#isEnd(byte)) {
        this.#keep(chunk.subarray(start, at + 1));
        start = at + 1;
        yield this.#take();
      }
    }
    this.#keep(chunk.subarray(start));
  }

  #isEnd(byte: number): boolean {
    if (this.#isText) {
      if (this.#isEscaped) this.#isEscaped = false;
      else if (byte === BACKSLASH) this.#isEscaped = true;
      else if (byte === QUOTE) this.#isText = false;
      return false;
    }
    if (byte === OPEN || byte === OPEN_LIST) this.#depth += 1;
    else if (byte === CLOSE || byte === CLOSE_LIST) this.#depth -= 1;
    else if (this.#depth === 0) throw new MalformedMessage('expected a JSON object');
    else if (byte === QUOTE) this.#isText = true;
    if (byte === OPEN || byte === OPEN_LIST || byte === COMMA) this.#fields += 1;
    if (this.#fields > FIELDS_MAX || this.#depth > DEPTH_MAX) throw new TooManyFields();
    return this.#depth <= 0;
  }

  #keep(part: Uint8Array): void {
    const length = this.length + part.length;
    if (length > this.#bytesMax) throw etcdError('requestTooLarge');
    if (length > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(Math.max(length, 2 * this.#buffer.length));
      this.#buffer.copy(larger, 0, 0, this.length);
      this.#buffer = larger;
    }
    this.#buffer.set(part, this.length);
    this.length = length;
  }

  #take(): Json {
    const text = this.#buffer.toString('utf8', 0, this.length);
    this.length = 0;
    this.#depth = 0;
    this.#fields = 0;
    return parse(text);
  }
}

function isSpace(byte: number): boolean {
  return byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);
}

/** Parses JSON. Integers of 16 or more digits are returned as strings, because `JSON.parse` may round them. */
function parse(text: string): Json {
  const exact = HAS_LONG_NUMBER.test(text)
    ? text.replaceAll(STRING_OR_NUMBER, (token) => (LONG_NUMBER.test(token) ? `"${token}"` : token))
    : text;
  try {
    const json: Json = JSON.parse(exact);
    return json;
  } catch (error) {
    throw new MalformedMessage(error instanceof Error ? error.message : String(error));
  }
}
