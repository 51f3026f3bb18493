/**
 * Changes frames and HTTP requests at a few places. It changes a field, a list or a header instead of random
 * bytes, so that most messages pass the first checks and reach the code behind them.
 */
import { pack, unpack } from 'msgpackr';

import type { Random } from '../../support/random.ts';

const LONG = 5_000;
const DEPTH = 200;

/** Values that replace fields. */
const VALUES: readonly ((random: Random) => unknown)[] = [
  () => 0,
  () => -1,
  () => 0.5,
  () => 2 ** 53,
  () => 2n ** 64n - 1n,
  () => -(2n ** 63n),
  () => Number.NaN,
  () => null,
  () => true,
  () => '',
  () => '\u0000'.repeat(LONG),
  () => Buffer.alloc(0),
  (random) => Buffer.alloc(random.below(LONG), random.below(256)),
  () => [],
  () => Array.from({ length: LONG }, () => 0),
  () => Array.from({ length: DEPTH }).reduce((inner) => [inner], 0),
  () => ({ __proto__: null, constructor: 1 }),
];

export function mutatedFrame(random: Random, frame: Uint8Array): Buffer {
  const changes = 1 + random.below(3);
  let message = unpack(frame);
  for (let change = 0; change < changes; change += 1) message = mutated(random, message);
  const bytes = pack(message);
  return random.below(4) === 0 ? corrupt(random, bytes) : bytes;
}

/** Descends to a random part of the value, and changes it. */
function mutated(random: Random, value: unknown): unknown {
  if (!Array.isArray(value) || value.length === 0 || random.below(5) === 0) return random.of(VALUES)(random);
  const place = random.below(value.length);
  switch (random.below(8)) {
    case 0:
      return value.toSpliced(place, 1);
    case 1:
      return value.toSpliced(place, 0, value[place]);
    case 2:
      return value.toSpliced(place, 0, random.of(VALUES)(random));
    default:
      return value.with(place, mutated(random, value[place]));
  }
}

/** Values that replace fields in the JSON of etcd. Texts are numbers, or bytes in base64. */
const JSON_VALUES = [
  0,
  1,
  -1,
  2,
  0.5,
  2 ** 31,
  '9223372036854775807',
  '-9223372036854775808',
  true,
  null,
  '',
  'AA==',
  '/w==',
  'AAAA'.repeat(LONG),
  [],
  {},
];

/** Descends to a random field, and replaces or repeats it. */
export function mutatedJson(random: Random, value: unknown): unknown {
  const fields = typeof value === 'object' && value !== null ? Object.entries(value) : [];
  if (fields.length === 0 || random.below(10) === 0) return random.of(JSON_VALUES);
  const [name, field] = random.of(fields);
  if (!Array.isArray(value)) return { ...Object.fromEntries(fields), [name]: mutatedJson(random, field) };
  return random.below(3) === 0
    ? Array(random.below(200)).fill(field)
    : value.with(Number(name), mutatedJson(random, field));
}

/** Cuts the bytes short, or changes one. */
export function corrupt(random: Random, bytes: Uint8Array): Buffer {
  const copy = Buffer.from(bytes);
  const place = random.below(copy.length);
  if (random.below(2) === 0) return copy.subarray(0, place);
  copy[place] = random.below(256);
  return copy;
}

const METHODS = ['GET', 'PUT', 'POST', 'DELETE', 'OPTIONS', 'HEAD', 'PATCH', 'get', ''];
const PATHS = [
  '/',
  '/v1/kv/',
  '/v1/kv/a',
  '/v1/status',
  '/v1/snapshot',
  '/v1/members',
  '/v1/compact',
  '/metrics',
];
const NAMES = ['prefix', 'start', 'end', 'limit', 'reverse', 'atRevision', 'level', 'lease', 'add', 'x'];
const WORDS = [
  '',
  '0',
  '-1',
  '1e99',
  '9007199254740993',
  'true',
  '%00',
  '%',
  '%c3%28',
  '../..',
  '\\',
  'a b',
  'é',
];
const HEADERS = [
  'Host: example.org',
  'Transfer-Encoding: chunked',
  'Content-Length: 5',
  'Content-Length: -1',
  'Connection: Upgrade\r\nUpgrade: h2c',
  'Connection: Upgrade\r\nUpgrade: websocket',
  'Expect: 100-continue',
  'Range: bytes=0-',
  'quorate-request: 1',
  `X: ${'x'.repeat(LONG)}`,
  'Forwarded: for=127.0.0.1',
  'Authorization: Bearer x',
];

export function mutatedRequest(random: Random, host: string): string {
  const word = () => (random.below(20) === 0 ? 'x'.repeat(LONG) : random.of(WORDS));
  const query = Array.from({ length: random.below(4) }, () => `${random.of(NAMES)}=${word()}`).join('&');
  const headers = Array.from({ length: random.below(4) }, () => `${random.of(HEADERS)}\r\n`).join('');
  const target = `${random.of(PATHS)}${word()}${query === '' ? '' : `?${query}`}`;
  return `${random.of(METHODS)} ${target} HTTP/1.1\r\nHost: ${host}\r\n${headers}\r\n${word()}`;
}
