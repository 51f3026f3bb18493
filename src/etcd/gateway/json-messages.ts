/** Parses a request body that consists of a sequence of JSON objects. */

import { messageOf } from '../../base/thrown.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { etcdError } from '../contract/etcd-errors.ts';
import type { Json } from '../protobuf/types.ts';
import { MAX_DEPTH, MAX_FIELDS, MalformedMessage, TooManyFields } from '../protobuf/wire.ts';

const [QUOTE, BACKSLASH, OPEN_LIST, CLOSE_LIST, OPEN, CLOSE, COMMA, COLON] = Buffer.from('"\\[]{},:');
/** An integer with this many digits, such as a lease id, may be rounded by `JSON.parse`. */
const LONG_DIGITS = 16;
const LONG_NUMBER = /^-?\d{16,}$/u;
/** The memory of one parsed field, apart from its text. */
const FIELD_BYTES = 64;
const NO_BYTES = Buffer.alloc(0);

export interface JsonBodyLimits {
  /** The maximum size of one JSON object. */
  readonly maxBytes: number;
  /** @default MAX_FIELDS */
  readonly maxFields?: number | undefined;
  /**
   * Called with the memory of the body: the incomplete object, and the last complete one, which the handler
   * may keep. The last figure holds until the call ends.
   */
  readonly setHeldBytes: (bytes: number) => void;
  /** Awaited before each chunk of the body is parsed, so that other work on the event loop can run first. */
  readonly turn: () => Promise<void>;
}

/**
 * Yields each JSON object in `body` as soon as it is complete. Throws `MalformedMessage`, `TooManyFields` or
 * `EtcdError`.
 */
export async function* readJsonMessages(
  body: AsyncIterable<unknown>,
  { maxBytes, maxFields = MAX_FIELDS, setHeldBytes, turn }: JsonBodyLimits,
): AsyncGenerator<Json> {
  const collector = new JsonSplitter(maxBytes, maxFields);
  for await (const chunk of body) {
    if (!isBytes(chunk)) throw new TypeError('the request stream must yield bytes');
    setHeldBytes(collector.heldBytes + chunk.length);
    await turn();
    for (const message of collector.add(chunk)) {
      setHeldBytes(collector.heldBytes + chunk.length);
      yield message;
    }
    setHeldBytes(collector.heldBytes);
  }
  if (collector.length > 0) throw new MalformedMessage('unexpected EOF');
}

/**
 * Splits a byte stream into JSON objects by tracking the nesting depth of brackets. All work that grows with
 * the number of tokens is done here, chunk by chunk; only `JSON.parse` sees a whole object.
 */
class JsonSplitter {
  readonly #maxBytes: number;
  readonly #maxFields: number;
  #buffer = NO_BYTES;
  /** The number of bytes that are buffered for the current, incomplete object. */
  length = 0;
  #depth = 0;
  /** Estimated number of fields in the current object: the count of its opening brackets and commas. */
  #fields = 0;
  #isInString = false;
  #isEscaped = false;
  /**
   * Where the current word begins in the object; null outside a word. A word is a number, `true`, `false` or
   * `null`.
   */
  #wordAt: number | null = null;
  /** The positions of the words that may be long integers. */
  #longWords: (readonly [start: number, end: number])[] = [];
  /** The estimated memory of the last complete object, both parsed and decoded. */
  #lastBytes = 0;

  constructor(maxBytes: number, maxFields: number) {
    this.#maxFields = maxFields;
    this.#maxBytes = maxBytes;
  }

  get heldBytes(): number {
    return this.#buffer.length + this.#longWords.length * FIELD_BYTES + this.#lastBytes;
  }

  *add(chunk: Uint8Array): Iterable<Json> {
    let start = 0;
    for (let at = 0; at < chunk.length; at += 1) {
      const byte = chunk[at] ?? 0;
      if (this.length === 0 && at === start && isSpace(byte)) {
        start += 1;
      } else if (this.#scanByte(byte, this.length + at - start)) {
        this.#append(chunk.subarray(start, at + 1));
        start = at + 1;
        yield this.#takeMessage();
      }
    }
    this.#append(chunk.subarray(start));
  }

  /** Reads the byte at position `at` of the object. Returns true if the object ends with it. */
  #scanByte(byte: number, at: number): boolean {
    if (this.#isInString) {
      if (this.#isEscaped) this.#isEscaped = false;
      else if (byte === BACKSLASH) this.#isEscaped = true;
      else if (byte === QUOTE) this.#isInString = false;
      return false;
    }
    if (isUnquotedTokenByte(byte)) this.#wordAt ??= at;
    else this.#endUnquotedToken(at);
    if (byte === OPEN || byte === OPEN_LIST) this.#depth += 1;
    else if (byte === CLOSE || byte === CLOSE_LIST) this.#depth -= 1;
    else if (this.#depth === 0) throw new MalformedMessage('expected a JSON object');
    else if (byte === QUOTE) this.#isInString = true;
    if (byte === OPEN || byte === OPEN_LIST || byte === COMMA) this.#fields += 1;
    if (this.#fields > this.#maxFields || this.#depth > MAX_DEPTH) throw new TooManyFields();
    return this.#depth <= 0;
  }

  #endUnquotedToken(end: number): void {
    if (this.#wordAt !== null && end - this.#wordAt >= LONG_DIGITS) this.#longWords.push([this.#wordAt, end]);
    this.#wordAt = null;
    if (this.#longWords.length > this.#fields) throw new MalformedMessage('expected a comma between values');
  }

  #append(part: Uint8Array): void {
    const length = this.length + part.length;
    if (length > this.#maxBytes) throw etcdError('requestTooLarge');
    if (length > this.#buffer.length) {
      const larger = Buffer.allocUnsafeSlow(
        Math.min(Math.max(length, 2 * this.#buffer.length), this.#maxBytes),
      );
      this.#buffer.copy(larger, 0, 0, this.length);
      this.#buffer = larger;
    }
    this.#buffer.set(part, this.length);
    this.length = length;
  }

  #takeMessage(): Json {
    const text = this.#quoteLongIntegers();
    this.#lastBytes = 2 * this.length + FIELD_BYTES * this.#fields;
    this.#buffer = NO_BYTES;
    this.#longWords = [];
    this.length = 0;
    this.#depth = 0;
    this.#fields = 0;
    return parseJsonMessage(text);
  }

  /** Returns the object's text, with quotes around the integers that `JSON.parse` may round. */
  #quoteLongIntegers(): string {
    let text = '';
    let copied = 0;
    for (const [start, end] of this.#longWords) {
      const word = this.#buffer.toString('latin1', start, end);
      if (!LONG_NUMBER.test(word)) continue;
      text += `${this.#buffer.toString('utf8', copied, start)}"${word}"`;
      copied = end;
    }
    return text + this.#buffer.toString('utf8', copied, this.length);
  }
}

function isSpace(byte: number): boolean {
  return byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);
}

function isUnquotedTokenByte(byte: number): boolean {
  const isBracket = byte === OPEN || byte === CLOSE || byte === OPEN_LIST || byte === CLOSE_LIST;
  return !isBracket && byte !== QUOTE && byte !== COMMA && byte !== COLON && !isSpace(byte);
}

function parseJsonMessage(text: string): Json {
  try {
    const json: Json = JSON.parse(text);
    return json;
  } catch (error) {
    // A message that names no position quotes the body instead, which may have a password.
    throw new MalformedMessage(
      messageOf(error).replace(/^Unexpected token .*/su, 'unexpected token in JSON'),
    );
  }
}
