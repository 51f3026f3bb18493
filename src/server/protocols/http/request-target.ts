/**
 * Parses the path and parameters of a request without normalizing them. `URL` would treat `..`, `%2e%2e` and
 * `\` in a key as path navigation, so a request for the key `a/../b` would write `b`.
 */
import type { Bytes } from '../../../kv/contract/operation-and-query-types.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';

const ESCAPE = /%([0-9a-f]{2})/giu;
const BROKEN_ESCAPE = /%(?![0-9a-f]{2})/iu;
/**
 * Matches the scheme and host of a request target in absolute form, which proxies use (RFC 9112, section
 * 3.2.2).
 */
const ORIGIN = /^https?:\/\/[^/?]*/iu;

export class HttpTarget {
  /** The path of the request, still percent-encoded. */
  readonly path: string;
  readonly searchParams: URLSearchParams;
  readonly #query: string;

  constructor(sent: string) {
    const [path = '', ...query] = sent.replace(ORIGIN, '').split('?');
    this.path = path === '' ? '/' : path;
    this.#query = query.join('?');
    this.searchParams = new URLSearchParams(this.#query);
  }

  /** Returns a parameter that need not be UTF-8, such as a key, or null if it is missing. */
  paramBytes(name: string): Bytes | null {
    const wanted = this.#query.split('&').find((each) => paramNameOf(each) === name);
    if (wanted === undefined) return null;
    const [, value = ''] = /=(.*)$/su.exec(wanted) ?? [];
    return percentDecode(value.replaceAll('+', ' '));
  }
}

function paramNameOf(pair: string): string | undefined {
  const [name] = new URLSearchParams(pair).keys();
  return name;
}

/** Decodes percent-encoded text into bytes. The result need not be UTF-8: `%ff` is one byte. */
export function percentDecode(text: string): Bytes {
  if (BROKEN_ESCAPE.test(text)) {
    throw invalidArgumentError('invalid percent-encoding in the URL');
  }
  // latin1 maps each character to one byte. That is safe, because Node.js rejects URLs with non-ASCII
  // characters.
  return Buffer.from(text.replaceAll(ESCAPE, decodeEscape), 'latin1');
}

function decodeEscape(_escape: string, digits: string): string {
  return String.fromCharCode(Number.parseInt(digits, 16));
}
