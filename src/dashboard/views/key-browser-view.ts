/** Builds the requests of the read-only key browser, and parses and renders their responses. */
import { asObject, asArray, asNumber, asString } from '../data/json.ts';
import { el, type VirtualNode } from './virtual-dom.ts';
import { formatBytes, formatCount } from '../data/format.ts';

const KEYS_SHOWN = 50;
const VALUE_CHARACTERS_SHOWN = 4_000;

export interface KeyPage {
  readonly keys: readonly KeyEntry[];
  readonly hasMore: boolean;
}

export interface KeyEntry {
  readonly name: string;
  /** The key percent-encoded, for the `prefix=` parameter of a URL. */
  readonly escaped: string;
  readonly modRevision: number;
  readonly version: number;
}

/** Returns the URL path that lists keys. It requests a `local` read, which one node answers without a quorum. */
export function listKeysUrlPath(prefix: string): string {
  return `v1/kv/?level=local&keysOnly&limit=${KEYS_SHOWN}&prefix=${encodeURIComponent(prefix)}`;
}

/**
 * Returns the URL path that reads one key. It uses a prefix scan with a limit of 1, which puts the key into the query
 * string. If the key were part of the path, the browser would rewrite a key such as `a/../b` to `b`.
 */
export function readValueUrlPath(escaped: string): string {
  return `v1/kv/?level=local&limit=1&prefix=${escaped}`;
}

export function parseKeyPage(json: unknown): KeyPage {
  const fields = asObject(json);
  return { keys: asArray(fields['records']).map(parseKeyEntry), hasMore: fields['more'] === true };
}

function parseKeyEntry(json: unknown): KeyEntry {
  const fields = asObject(json);
  const { text, escaped } = parseKeyOrValue(fields['key']);
  return {
    name: text,
    escaped,
    modRevision: asNumber(fields['modRevision']) ?? 0,
    version: asNumber(fields['version']) ?? 0,
  };
}

/** Reads a key or value from JSON. `text` is the string itself, or hex digits if the bytes are not UTF-8. */
function parseKeyOrValue(json: unknown): {
  readonly text: string;
  readonly escaped: string;
  readonly isText: boolean;
} {
  if (typeof json === 'string') return { text: json, escaped: encodeURIComponent(json), isText: true };
  const raw = atob(asString(asObject(json)['b64']));
  const codes = Array.from(raw, (each) => each.charCodeAt(0).toString(16).padStart(2, '0'));
  return { text: codes.join(' '), escaped: codes.map((code) => `%${code}`).join(''), isText: false };
}

export function keysView({ keys, hasMore }: KeyPage, node: string): readonly VirtualNode[] {
  if (keys.length === 0) return [el('p', {}, `${node} has no such key.`)];
  return [
    el(
      'ul',
      {},
      ...keys.map(({ name, escaped, modRevision }) =>
        el(
          'li',
          {},
          el('button', { type: 'button', 'data-key': escaped }, name === '' ? '(empty)' : name),
          el('small', {}, ` revision ${formatCount(modRevision)}`),
        ),
      ),
    ),
    ...(hasMore
      ? [el('p', {}, `There are more than ${KEYS_SHOWN} keys: type more characters to find the others.`)]
      : []),
  ];
}

/**
 * Renders the value of the key `escaped`. The response comes from a prefix scan, so it contains a different key if the
 * requested key was deleted; the view then says that the key no longer exists.
 */
export function valueView(json: unknown, node: string, escaped: string): readonly VirtualNode[] {
  const [record] = asArray(asObject(json)['records']);
  if (record === undefined || parseKeyEntry(record).escaped !== escaped)
    return [el('p', {}, 'The key does not exist any more.')];
  const { name, modRevision, version } = parseKeyEntry(record);
  const { text, isText } = parseKeyOrValue(asObject(record)['value']);
  const shown = text.slice(0, VALUE_CHARACTERS_SHOWN);
  // Compute the value's size in bytes. For a binary value, `text` has two hex digits per byte, separated by spaces.
  const size = isText ? new TextEncoder().encode(text).length : (text.length + 1) / 3;
  const cut = shown.length < text.length ? `, truncated (${formatBytes(size)} in total)` : '';
  const kind = isText ? '' : ', binary';
  const facts = `Read from ${node}: revision ${formatCount(modRevision)}, version ${formatCount(version)}${kind}${cut}`;
  return [el('h3', {}, name), el('pre', { tabindex: '0' }, shown), el('p', {}, facts)];
}
