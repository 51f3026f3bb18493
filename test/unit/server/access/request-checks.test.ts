import { expect, test } from 'vitest';

import type {
  Compare,
  KeyRange,
  Operand,
  Operation,
  ReadStep,
  ReadTxn,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import { checkQuery, checkWriteRequest } from '../../../../src/server/access/authorization/request-checks.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { prependSessionPrefix } from '../../../../src/wire/operations/session-prefix.ts';
import { INITIAL_FEATURE_LEVEL } from '../../../../src/wire/versions.ts';

const INCREMENT = encodeOperation({ type: 'increment', key: Uint8Array.of(1), by: 1n });

function check(operation: Uint8Array, session = 0n, sequence = 0) {
  return checkWriteRequest({ session, sequence, operation }, DEFAULT_LIMITS, INITIAL_FEATURE_LEVEL);
}

test('clients may grant and end leases and sessions, but only the leader may expire them', () => {
  const theirs: readonly Operation[] = [
    { type: 'leaseGrant', id: 0n, ttlMs: 1_000 },
    { type: 'leaseRenew', ids: [1n] },
    { type: 'leaseRevoke', id: 1n },
    { type: 'sessionOpen', ttlMs: 1_000 },
    { type: 'sessionRenew', ids: [1n] },
    { type: 'sessionClose', id: 1n },
    { type: 'resolve', session: 1n, sequence: 1 },
  ];
  for (const operation of theirs) expect(check(encodeOperation(operation))).toBeNull();
  for (const type of ['leaseExpire', 'sessionExpire'] as const) {
    const expire = encodeOperation({ type, ids: [1n], term: 1 });
    expect(check(expire)).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(check(prependSessionPrefix({ ackDistance: 1 }, expire), 1n, 2)).toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
  }
});

test('a request in a session has a sequence number, with or without an acknowledgement', () => {
  expect(check(INCREMENT, 7n, 1)).toBeNull();
  expect(check(prependSessionPrefix({ ackDistance: 1 }, INCREMENT), 7n, 2)).toBeNull();
  const ordered = prependSessionPrefix(
    { ackDistance: null, order: { predecessors: [1], canceled: [] } },
    INCREMENT,
  );
  expect(check(ordered, 7n, 2)).toBeNull();
  expect(check(ordered, 0n, 0)).toMatchObject({ code: 'INVALID_ARGUMENT' });
  expect(check(INCREMENT, 7n, 0)).toMatchObject({ code: 'INVALID_ARGUMENT' });
});

function renewal(length: number): Uint8Array {
  return encodeOperation({ type: 'leaseRenew', ids: Array.from({ length }, (_, id) => BigInt(id + 1)) });
}

test('a renewal of too many leases is rejected, because its entry would take too long', () => {
  expect(check(renewal(1_024))).toBeNull();
  expect(check(renewal(1_025))).toMatchObject({ code: 'TOO_MANY_OPERATIONS' });
});

function rejectionOf(txn: Partial<ReadTxn>): string | undefined {
  return checkQuery({ type: 'txn', when: [], do: [], otherwise: [], ...txn }, DEFAULT_LIMITS)?.code;
}

function compare(target: KeyRange, operand: Operand): Compare {
  return { target, operator: '=', operand };
}

function get(key: Uint8Array): ReadStep {
  return { type: 'get', keys: [key] };
}

test('a read-only transaction has the same limits as a writing one', () => {
  const key = Uint8Array.of(1);
  const long = new Uint8Array(DEFAULT_LIMITS.maxKeyBytes + 1);
  const version = { type: 'version', number: 1 } as const;
  const value = { type: 'value', value: new Uint8Array(DEFAULT_LIMITS.maxValueBytes + 1) } as const;
  expect(
    rejectionOf({ when: [compare({ start: key, end: null }, version)], do: [get(key)] }),
  ).toBeUndefined();
  expect(rejectionOf({ when: [compare({ start: new Uint8Array(), end: key }, version)] })).toBeUndefined();
  expect(rejectionOf({ when: [compare({ start: long, end: null }, version)] })).toBe('KEY_TOO_LARGE');
  expect(rejectionOf({ when: [compare({ start: key, end: null }, value)] })).toBe('VALUE_TOO_LARGE');
  expect(rejectionOf({ otherwise: [get(new Uint8Array())] })).toBe('INVALID_ARGUMENT');
  const nested: ReadStep = { type: 'txn', when: [], do: [get(long)], otherwise: [] };
  expect(rejectionOf({ do: [nested] })).toBe('KEY_TOO_LARGE');
  expect(rejectionOf({ do: Array.from({ length: 129 }, () => get(key)) })).toBe('TOO_MANY_OPERATIONS');
});

function fence(prefix: string): Uint8Array {
  return encodeOperation({
    type: 'fenceSet',
    prefix: Buffer.from(prefix),
    waitQueue: Buffer.from('~lock/a#'),
  });
}

test('a fenced prefix has at least two bytes', () => {
  expect(check(fence('~'))).toMatchObject({ code: 'INVALID_ARGUMENT' });
  expect(check(fence('~m'))).toBeNull();
});
