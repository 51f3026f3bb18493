/**
 * Generates valid requests near the limits of length, size and number (docs/reference/limits.md). Uses few
 * keys, so that requests affect each other's data.
 */

import type { AnyQuery, KeyRange, Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { ClientMessage } from '../../../src/wire/messages/client-protocol.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import type { Random } from '../../support/random.ts';

const PREFIX = 'costly/';
const TIMEOUT_MS = 5_000;
const KEY_BYTES = 4_000;
const VALUE_BYTES = 1_000_000;
const NONE = new Uint8Array(0);

const bytes = (text: string) => new Uint8Array(Buffer.from(text));
const key = (random: Random) =>
  bytes(`${PREFIX}${random.below(1_000)}`.padEnd(random.of([10, 10, KEY_BYTES]), 'x'));
const ALL: KeyRange = { start: bytes(PREFIX), end: bytes(`${PREFIX}~`) };
const value = (random: Random) =>
  new Uint8Array(random.of([10, 1_000, 100_000, VALUE_BYTES])).fill(random.below(32));

const OPERATIONS: readonly ((random: Random) => Operation)[] = [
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

const QUERIES: readonly ((random: Random) => AnyQuery)[] = [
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

export function costlyRequest(random: Random, id: number): ClientMessage {
  const kind = random.below(10);
  if (kind === 0) {
    const range = { start: bytes(PREFIX), end: key(random) };
    const asks = { from: 1, filter: 'all' as const, previous: true, progressMs: 100 };
    return { type: 'watch', id, range, ...asks, creditBytes: random.of([1, 1_000_000_000]) };
  }
  if (kind < 5) {
    const operation = encodeOperation(random.of(OPERATIONS)(random));
    return { type: 'write', id, timeoutMs: TIMEOUT_MS, session: 0n, sequence: 0, operation };
  }
  const query = random.of(QUERIES)(random);
  return { type: 'read', id, timeoutMs: TIMEOUT_MS, level: 'linearizable', minRevision: 0, query };
}
