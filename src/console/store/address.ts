/** Converts between views and their addresses, such as `#/keys?key=config/db&tab=history`. */
import { keyText, rangeBoundBytes } from '../../client/arguments/keys.ts';

export interface PageAddress {
  readonly page: string;
  readonly params: Readonly<Record<string, string | undefined>>;
}

/** Returns the link to a view. Keys are escaped byte by byte, because they need not be UTF-8. */
export function linkTo(page: string, params: PageAddress['params'] = {}): string {
  const pairs = Object.entries(params).flatMap(([name, value = '']) =>
    value === '' ? [] : `${name}=${escapeBytes(value)}`,
  );
  return pairs.length === 0 ? `#/${page}` : `#/${page}?${pairs.join('&')}`;
}

export function parseAddress(hash: string): PageAddress {
  const [, page = '', query = ''] = /^#\/([^?]*)\??(.*)$/su.exec(hash) ?? [];
  const pairs = Array.from(
    query.matchAll(/(\w+)=([^&]*)/gu),
    ([, name = '', value = '']) => [name, unescapeBytes(value)] as const,
  );
  // As in `linkTo`, an empty parameter is a missing one.
  return { page, params: Object.fromEntries(pairs.filter(([, value]) => value !== '')) };
}

const isWholeNumber = (text: string): boolean => /^\d{1,15}$/u.test(text);
const isInt64 = (text: string): boolean =>
  /^-?\d{1,19}$/u.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text);

/** The parameters that pages convert themselves. The others are names, which the SDK checks. */
const PARAMETER_FORMS = [
  { name: 'id', form: 'a lease ID', accepts: isInt64 },
  { name: 'skip', form: 'a whole number', accepts: isWholeNumber },
  { name: 'until', form: 'a revision', accepts: isWholeNumber },
  {
    name: 'status',
    form: 'waiting, delayed, running or dead',
    accepts: (text: string) => /^(?:waiting|delayed|running|dead)$/u.test(text),
  },
];

/** Returns what is wrong with the first malformed parameter; null if there is none. */
export function findMalformedParameter(params: PageAddress['params']): string | null {
  for (const { name, form, accepts } of PARAMETER_FORMS) {
    const value = params[name];
    if (value !== undefined && !accepts(value)) return `${name} must be ${form}, not ${value}`;
  }
  return null;
}

function escapeBytes(text: string): string {
  return Array.from(rangeBoundBytes(text), (byte) => {
    const character = String.fromCharCode(byte);
    return /[\w./~:-]/u.test(character) ? character : `%${byte.toString(16).padStart(2, '0')}`;
  }).join('');
}

function unescapeBytes(text: string): string {
  const units = text.match(/%[\da-f]{2}|./gisu) ?? [];
  const bytes = units.flatMap((unit) =>
    unit.length === 3 ? Number.parseInt(unit.slice(1), 16) : [...new TextEncoder().encode(unit)],
  );
  return keyText(Uint8Array.from(bytes));
}
