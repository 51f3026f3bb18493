import { describe, expect, it } from 'vitest';

import type { KeyRange, TxnOperation, TxnStep } from '../../../src/kv/contract/operation-and-query-types.ts';
import { decodeOperation, encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { checkTxn, isReadOnly } from '../../../src/wire/operations/txn-check.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const set = (key: string): TxnStep => ({
  type: 'put',
  key: bytes(key),
  value: bytes(''),
  conditions: [],
  returnPrevious: false,
});
const sequentialPut = (waitQueue: string): TxnStep => ({
  type: 'put',
  key: bytes(waitQueue),
  value: bytes(''),
  conditions: [],
  returnPrevious: false,
  sequential: true,
});
const add = (key: string): TxnStep => ({ type: 'increment', key: bytes(key), by: 1n });
const get = (...keys: string[]): TxnStep => ({ type: 'get', keys: keys.map(bytes) });
const drop = (start: string, end: string | null = null): TxnStep => {
  const target: KeyRange = { start: bytes(start), end: end === null ? null : bytes(end) };
  return { type: 'delete', target, conditions: [], returnPrevious: false };
};
const txn = (steps: readonly TxnStep[], otherwise: readonly TxnStep[] = []): TxnOperation => ({
  type: 'txn',
  when: [],
  do: steps,
  otherwise,
});

function nested(depth: number): TxnOperation {
  return depth === 1 ? txn([]) : txn([nested(depth - 1)]);
}

function manyPuts(count: number): TxnStep[] {
  return Array.from({ length: count }, (_, i) => set(`key ${i}`));
}

const check = (subject: Parameters<typeof checkTxn>[0]) => checkTxn(subject, 128);

describe('a transaction', () => {
  it.each<[string, TxnOperation, string | null]>([
    ['different keys', txn([set('a'), set('b'), add('c')]), null],
    ['one key twice', txn([set('a'), set('a')]), 'do[1]'],
    ['two sequential keys of one wait queue', txn([sequentialPut('a#'), sequentialPut('a#')]), 'do[1]'],
    ['sequential keys of two wait queues', txn([sequentialPut('a#'), sequentialPut('b#'), set('a#')]), null],
    [
      'a sequential key of a wait queue deleted after it',
      txn([sequentialPut('a#'), drop('a#', 'a$')]),
      'do[1]',
    ],
    ['one key put and incremented', txn([add('a'), set('a')]), 'do[1]'],
    ['one key in both branches', txn([set('a')], [set('a')]), null],
    ['one key twice in the other branch', txn([], [set('a'), set('a')]), 'otherwise[1]'],
    ['a range that holds a key put before', txn([set('b'), drop('a', 'c')]), 'do[1]'],
    ['a key put in a range deleted before', txn([drop('a', 'c'), set('b')]), 'do[1]'],
    ['a key at the end of a range', txn([drop('a', 'c'), set('c')]), null],
    ['a key beyond an open end', txn([drop('a', ''), set('zz')]), 'do[1]'],
    ['a key deleted, then put', txn([drop('a'), set('a')]), 'do[1]'],
    ['a key deleted, and another that begins like it', txn([drop('a'), set('a\0')]), null],
    ['ranges that overlap', txn([drop('a', 'c'), drop('b', 'd'), drop('b')]), null],
    ['a key of a nested one', txn([set('a'), txn([], [set('a')])]), 'do[1]'],
    ['a key after a nested one', txn([txn([set('a')], [set('b')]), set('b')]), 'do[1]'],
    ['the same key in both branches of a nested one', txn([txn([set('a')], [set('a')])]), null],
    ['one key twice in a nested one', txn([txn([set('a'), set('a')])]), 'do[0].do[1]'],
    ['a key read and put', txn([get('a'), set('a'), get('a')]), null],
  ])('with %s is rejected only if it writes a key twice', (_what, subject, at) => {
    const flaw = check(subject);
    expect(flaw?.code).toBe(at === null ? undefined : 'DUPLICATE_KEY');
    expect(flaw?.message.split(' ')[0]).toBe(at ?? undefined);
  });

  it('has 128 operations in a list, less those of its parents, and each key of a get counts', () => {
    expect(check(txn(Array.from({ length: 64 }, () => txn([get(...Array<string>(64).fill('k'))]))))).toBe(
      null,
    );
    expect(check(txn(manyPuts(128)))).toBe(null);
    expect(check(txn(manyPuts(129)))).toMatchObject({ code: 'TOO_MANY_OPERATIONS' });
    expect(check(txn(manyPuts(128), manyPuts(128)))).toBe(null);
    expect(check(txn(manyPuts(1), manyPuts(129)))?.code).toBe('TOO_MANY_OPERATIONS');
    expect(check(txn([txn(manyPuts(128))]))?.code).toBe('TOO_MANY_OPERATIONS');
    expect(check(txn([get(...Array<string>(129).fill('k'))]))?.code).toBe('TOO_MANY_OPERATIONS');
    expect(checkTxn(txn(manyPuts(3)), 2)?.message).toBe(
      '3 operations or compares; the limit is 2 (maxTxnOps)',
    );
  });

  it('has at most 128 comparisons', () => {
    const target = { start: bytes('k'), end: null };
    const compare = { target, operator: '=', operand: { type: 'version', number: 0 } } as const;
    const compares = Array.from({ length: 128 }, () => compare);
    expect(check({ ...txn([]), when: compares })).toBe(null);
    expect(check({ ...txn([]), when: [...compares, compare] })?.code).toBe('TOO_MANY_OPERATIONS');
  });

  it('has at most 129 levels, and deeper ones are not even decoded', () => {
    const limits = { maxKeyBytes: 10, maxValueBytes: 10 };
    expect(checkTxn(nested(129), 1_000)).toBe(null);
    expect(decodeOperation(encodeOperation(nested(129)), limits).ok).toBe(true);
    expect(checkTxn(nested(130), 1_000)?.code).toBe('TOO_MANY_OPERATIONS');
    expect(decodeOperation(encodeOperation(nested(130)), limits)).toMatchObject({
      ok: false,
      code: 'TOO_MANY_OPERATIONS',
    });
  });

  it('with far too many operations is rejected by the decoder, and one moderately above the limit is still decoded', () => {
    const limits = { maxKeyBytes: 10, maxValueBytes: 10 };
    const decode = (count: number) => {
      const inner = txn(Array.from({ length: 100 }, () => get()));
      return decodeOperation(encodeOperation(txn(Array.from({ length: count }, () => inner))), limits);
    };
    expect(decode(324).ok).toBe(true);
    expect(decode(325)).toMatchObject({ ok: false, code: 'TOO_MANY_OPERATIONS' });
  });

  it('is read-only exactly if no branch writes, including nested ones', () => {
    const historical: TxnStep = { type: 'historical', revision: 1, read: { type: 'get', keys: [] } };
    expect(isReadOnly(txn([get('a'), historical, txn([get('b')])], [get('c')]))).toBe(true);
    expect(isReadOnly(txn([], [set('a')]))).toBe(false);
    expect(isReadOnly(txn([txn([], [drop('a')])]))).toBe(false);
    expect(isReadOnly(txn([add('a')]))).toBe(false);
  });

  it.each([
    [
      'a compaction in it',
      '01050000 0000 0001 01 0000000c 010400000000000000000001 0000',
      'compact is not allowed in a transaction',
    ],
    [
      'a comparison of an unknown field',
      '01050000 0001 07 01 00 0001 61 0000000000000000 0000 0000',
      'in comparison',
    ],
    [
      'an unknown comparison operator',
      '01050000 0001 02 05 00 0001 61 0000000000000000 0000 0000',
      'in comparison',
    ],
    ['a step that there is not', '01050000 0000 0001 09 0000', 'step kind 9'],
    ['a historical read that is not a read', '01050000 0000 0001 04 0000000000000001 01 0000', 'step kind 1'],
    ['a scan with a flag too many', '01050000 0000 0001 03 20 0001 61 0000000000000000 0000', 'flags'],
    ['no key to read', '01050000 0000 0001 02 0001 0000 0000', 'a key cannot be empty'],
    ['flags', '01050100 0000 0000 0000', 'flags or conditions'],
    ['something behind it', '01050000 0000 0000 0000 00', 'trailing bytes'],
    ['256 steps that are not there', '01050000 0000 0100', 'step kind 0'],
  ])('with %s is rejected', (_what, digits, reason) => {
    const decoded = decodeOperation(Buffer.from(digits.replaceAll(' ', ''), 'hex'), {
      maxKeyBytes: 10,
      maxValueBytes: 10,
    });
    expect(decoded).toMatchObject({ ok: false, code: 'INVALID_ARGUMENT' });
    expect(decoded.ok ? '' : decoded.message).toContain(reason);
  });
});
