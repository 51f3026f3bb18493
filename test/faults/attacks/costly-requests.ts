/**
 * Generates valid requests near the limits of length, size and number (docs/reference/limits.md). Uses few
 * keys, so that requests affect each other's data.
 */
const dist = new URL('../../../dist/wire/', import.meta.url);
/** @type {typeof import('../../../src/wire/operations/operation-codec.ts')} */
const { encodeOperation } = await import(new URL('operations/operation-codec.js', dist).href);

/**
 * @typedef {import('../../support/random.mjs').Random} Random
 * @typedef {import('../../../src/wire/messages/client-protocol.ts').ClientMessage} ClientMessage
 * @typedef {import('../../../src/kv/contract/operation-and-query-types.ts').Operation} Operation
 * @typedef {import('../../../src/kv/contract/operation-and-query-types.ts').AnyQuery} AnyQuery
 * @typedef {import('../../../src/kv/contract/operation-and-query-types.ts').KeyRange} KeyRange
 */

const PREFIX = 'costly/';
const TIMEOUT_MS = 5_000;
const KEY_BYTES = 4_000;
const VALUE_BYTES = 1_000_000;
const NONE = new Uint8Array(0);

/** @param {string} text */
const bytes = (text) => new Uint8Array(Buffer.from(text));
/** @param {Random} random */
const key = (random) => bytes(`${PREFIX}${random.below(1_000)}`.padEnd(random.of([10, 10, KEY_BYTES]), 'x'));
/** @type {KeyRange} */
const ALL = { start: bytes(PREFIX), end: bytes(`${PREFIX}~`) };
/** @param {Random} random */
const value = (random) => new Uint8Array(random.of([10, 1_000, 100_000, VALUE_BYTES])).fill(random.below(32));

/** @type {readonly ((random: Random) => Operation)[]} */
const OPERATIONS = [
  (random) => ({ type: 'put', key: key(random), value: value(random), conditions: [], returnPrevious: true }),
  (random) => ({ type: 'put', key: key(random), value: NONE, conditions: [], returnPrevious: false }),
  () => ({ type: 'delete', target: ALL, conditions: [], returnPrevious: true }),
  (random) => ({
    type: 'txn',
    when: Array.from({ length: 128 }, () => ({
      target: ALL,
      operator: '>',
      operand: { type: 'version', number: 0 },
    })),
    do: [{ type: 'scan', range: ALL, limit: 0, reverse: false, keysOnly: false, countOnly: false }],
    otherwise: Array.from({ length: 100 }, (_, place) => ({
      type: 'put',
      key: bytes(`${PREFIX}txn/${place}`),
      value: new Uint8Array(random.below(10_000)),
      conditions: [],
      returnPrevious: true,
    })),
  }),
  (random) => ({ type: 'leaseGrant', id: BigInt(1 + random.below(1_000_000)), ttlMs: 60_000 }),
  () => ({ type: 'sessionOpen', ttlMs: 60_000 }),
];

/** @type {readonly ((random: Random) => AnyQuery)[]} */
const QUERIES = [
  () => ({ type: 'scan', range: ALL, limit: 0, reverse: true, keysOnly: false, countOnly: false }),
  () => ({ type: 'scan', range: ALL, limit: 0, reverse: false, keysOnly: false, countOnly: true }),
  (random) => ({ type: 'get', keys: Array.from({ length: 1_000 }, () => key(random)) }),
  () => ({
    type: 'txn',
    when: Array.from({ length: 128 }, () => ({
      target: ALL,
      operator: '=',
      operand: { type: 'value', value: bytes('x'.repeat(1_000)) },
    })),
    do: [],
    otherwise: [{ type: 'scan', range: ALL, limit: 0, reverse: false, keysOnly: false, countOnly: false }],
  }),
  () => ({ type: 'leaseList', after: null, limit: 1_000 }),
];

/** @param {Random} random @param {number} id @returns {ClientMessage} */
export function costlyRequest(random, id) {
  const kind = random.below(10);
  if (kind === 0) {
    const range = { start: bytes(PREFIX), end: key(random) };
    const asks = { from: 1, filter: /** @type {const} */ ('all'), previous: true, progressMs: 100 };
    return { type: 'watch', id, range, ...asks, creditBytes: random.of([1, 1_000_000_000]) };
  }
  if (kind < 5) {
    const operation = encodeOperation(random.of(OPERATIONS)(random));
    return { type: 'write', id, timeoutMs: TIMEOUT_MS, session: 0n, sequence: 0, operation };
  }
  const query = random.of(QUERIES)(random);
  return { type: 'read', id, timeoutMs: TIMEOUT_MS, level: 'linearizable', minRevision: 0, query };
}
