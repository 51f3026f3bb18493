import { describe, expect, it } from 'vitest';

import type { Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { decodeOperation, encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { codeOf } from './code-of.ts';

const LIMITS = { maxKeyBytes: 8, maxValueBytes: 16 };

function put(keyBytes: number, valueBytes: number): Operation {
  const key = new Uint8Array(keyBytes).fill(1);
  const value = new Uint8Array(valueBytes).fill(2);
  return { type: 'put', key, value, conditions: [], returnPrevious: false };
}

function remove(startBytes: number, endBytes: number | null): Operation {
  const end = endBytes === null ? null : new Uint8Array(endBytes).fill(1);
  const target = { start: new Uint8Array(startBytes).fill(1), end };
  return { type: 'delete', target, conditions: [], returnPrevious: false };
}

function increment(by: bigint): Operation {
  return { type: 'increment', key: Uint8Array.of(1), by };
}

describe('an operation', () => {
  it.each<[string, Operation, string]>([
    ['a key at the limit', put(8, 0), 'ok'],
    ['a key beyond the limit', put(9, 0), 'KEY_TOO_LARGE: key is too large: 9 bytes; the limit is 8'],
    ['no key', put(0, 0), 'INVALID_ARGUMENT: a key cannot be empty'],
    ['a value at the limit', put(1, 16), 'ok'],
    [
      'a value beyond the limit',
      put(1, 17),
      'VALUE_TOO_LARGE: value is too large: 17 bytes; the limit is 16',
    ],
    [
      'a key to delete beyond the limit',
      remove(9, null),
      'KEY_TOO_LARGE: key is too large: 9 bytes; the limit is 8',
    ],
    ['no key to delete', remove(0, null), 'INVALID_ARGUMENT: a key cannot be empty'],
    ['a range over everything', remove(0, 0), 'ok'],
    [
      'a start of a range beyond the limit',
      remove(9, 0),
      'KEY_TOO_LARGE: key is too large: 9 bytes; the limit is 8',
    ],
    [
      'an end of a range beyond the limit',
      remove(0, 9),
      'KEY_TOO_LARGE: key is too large: 9 bytes; the limit is 8',
    ],
    ['the largest amount', increment(2n ** 63n - 1n), 'ok'],
    ['a revision to compact to', { type: 'compact', revision: 1 }, 'ok'],
    [
      'no revision to compact to',
      { type: 'compact', revision: 0 },
      'INVALID_ARGUMENT: compact requires a revision (1 to 2^53 - 1)',
    ],
    ['the smallest amount', increment(-(2n ** 63n)), 'ok'],
  ])('with %s gets the expected result from the decoder', (_, operation, verdict) => {
    const decoded = decodeOperation(encodeOperation(operation), LIMITS);
    expect(decoded.ok ? 'ok' : `${decoded.code}: ${decoded.message}`).toBe(verdict);
  });

  it.each([
    ['another format', '02 01 00 00 0001 61 00000000', 'unknown operation format 2'],
    ['another kind', '01 63 00 00 0001 61', 'unknown operation kind 99'],
    ['a flag that its kind does not take', '01 01 02 00 0001 61 00000000', 'flags or conditions'],
    ['an unknown flag', '01 02 04 00 0001 61', 'flags or conditions'],
    [
      'a counter with conditions',
      '01 03 00 01 01 0000000000000000 0001 61 0000000000000001',
      'flags or cond',
    ],
    [
      'a range with conditions',
      '01 02 02 01 01 0000000000000000 0001 61 0001 62',
      'a range delete cannot have conditions',
    ],
    ['an unknown condition', '01 01 00 01 05 0000000000000000 0001 61 00000000', 'truncated'],
    ['a number where none belongs', '01 01 00 01 01 0000000000000001 0001 61 00000000', 'truncated'],
    ['a revision beyond 2^53', '01 01 00 01 03 0020000000000000 0001 61 00000000', 'truncated'],
    ['nine conditions', `01 01 00 09 ${'01 0000000000000000'.repeat(9)} 0001 61 00000000`, 'truncated'],
    ['a compaction with flags', '01 04 01 00 0000000000000001', 'flags or conditions'],
    ['a compaction to beyond 2^53', '01 04 00 00 0020000000000000', 'compact requires a revision'],
    ['a compaction that is cut', '01 04 00 00 00000000000001', 'truncated'],
    ['a key that is cut', '01 01 00 00 0005 61', 'truncated'],
    ['a value of 4 GiB', '01 01 00 00 0001 61 ffffffff', 'truncated'],
    ['something behind it', '01 01 00 00 0001 61 00000000 00', 'trailing bytes'],
    ['nothing', '', 'operation format 0'],
  ])('with %s is rejected', (_, digits, reason) => {
    const decoded = decodeOperation(Buffer.from(digits.replaceAll(' ', ''), 'hex'), LIMITS);
    expect(decoded).toMatchObject({ ok: false, code: 'INVALID_ARGUMENT' });
    expect(decoded.ok ? '' : decoded.message).toContain(reason);
  });

  it('that the format cannot represent is rejected before it is sent', () => {
    expect(codeOf(() => encodeOperation(increment(2n ** 63n)))).toBe('INVALID_ARGUMENT');
    expect(codeOf(() => encodeOperation(increment(-(2n ** 63n) - 1n)))).toBe('INVALID_ARGUMENT');
  });

  it.each([-1, 1.5, Number.NaN, 2 ** 53])('cannot have a condition on revision or version %d', (number) => {
    for (const condition of [
      { type: 'revision', modRevision: number },
      { type: 'version', version: number },
    ] as const) {
      const operation = {
        type: 'put',
        key: Uint8Array.of(1),
        value: Uint8Array.of(),
        conditions: [condition],
      } as const;
      expect(codeOf(() => encodeOperation({ ...operation, returnPrevious: false }))).toBe('INVALID_ARGUMENT');
    }
  });

  it('can have at most eight conditions', () => {
    const operation = {
      type: 'put',
      key: Uint8Array.of(1),
      value: Uint8Array.of(),
      returnPrevious: false,
    } as const;
    const conditions = Array.from({ length: 8 }, () => ({ type: 'present' }) as const);
    expect(decodeOperation(encodeOperation({ ...operation, conditions }), LIMITS).ok).toBe(true);
    const nine = [...conditions, { type: 'absent' } as const];
    expect(codeOf(() => encodeOperation({ ...operation, conditions: nine }))).toBe('INVALID_ARGUMENT');
  });

  it('returns its key and value as views of the received bytes', () => {
    const bytes = encodeOperation(put(3, 5));
    const decoded = decodeOperation(bytes, LIMITS);
    if (!decoded.ok || decoded.value.type !== 'put' || decoded.value.value === 'keep') {
      throw new Error('not a put of a value');
    }
    expect([decoded.value.key.buffer, decoded.value.value.buffer]).toEqual([bytes.buffer, bytes.buffer]);
    bytes.fill(9);
    expect([...decoded.value.key, ...decoded.value.value]).toEqual(Array(8).fill(9));
  });

  it.each([
    ['a lease', -5n, 4, 'fffffffffffffffb'],
    ['the lease to be kept', 'keep', 8, ''],
    ['no lease, as 0', 0n, 0, ''],
  ] as const)('encodes %s in its flags and after its value', (_, lease, flags, behind) => {
    const plain = put(1, 2);
    if (plain.type !== 'put') throw new Error('not a put');
    const bytes = encodeOperation({ ...plain, lease });
    expect(bytes[2]).toBe(flags);
    expect(Buffer.from(bytes.subarray(encodeOperation(plain).length)).toString('hex')).toBe(behind);
    const decoded = decodeOperation(bytes, LIMITS);
    expect(decoded).toMatchObject({ ok: true, value: lease === 0n ? {} : { lease } });
    if (decoded.ok && lease === 0n) expect('lease' in decoded.value).toBe(false);
  });

  it('can be a put that keeps the current value, which is encoded as a flag', () => {
    const plain = put(1, 0);
    if (plain.type !== 'put') throw new Error('not a put');
    const bytes = encodeOperation({ ...plain, value: 'keep' });
    expect(bytes[2]).toBe(64);
    expect(bytes).toHaveLength(encodeOperation(plain).length);
    expect(decodeOperation(bytes, LIMITS)).toMatchObject({ ok: true, value: { value: 'keep' } });
  });

  it.each([
    ['a lease and to keep one', 12, 8],
    ['a lease, and has none', 4, 0],
    ['a lease that is 0', 4, 8],
    ['the value to be kept, and has one', 64, 0],
    ['what no flag stands for', 128, 0],
    ['a fence of no line', 32, 10],
  ])('is rejected if it contains %s', (_, flags, more) => {
    const bytes = Uint8Array.from([...encodeOperation(put(1, 2)), ...Array<number>(more).fill(0)]);
    bytes[2] = flags;
    expect(decodeOperation(bytes, LIMITS)).toMatchObject({ ok: false, code: 'INVALID_ARGUMENT' });
  });
});

it.each([65_534, 65_535, 65_536, 1_500_000])('a key of %i bytes is encoded and decoded', (length) => {
  for (const operation of [put(length, 1), remove(length, length)]) {
    const encoded = encodeOperation(operation);
    const decoded = decodeOperation(encoded, { maxKeyBytes: length, maxValueBytes: 1 });
    expect(decoded.ok && Buffer.compare(encodeOperation(decoded.value), encoded)).toBe(0);
  }
});
