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
  return { page, params: Object.fromEntries(pairs) };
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
