import { describe, expect, it } from 'vitest';

import { decodeEnvelope, encodeEnvelope } from '../../../src/wire/log/envelope.ts';
import { peekOperationType } from '../../../src/wire/operations/header.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import {
  decodePrefixedOperation,
  prependSessionPrefix,
} from '../../../src/wire/operations/session-prefix.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { codeOf } from './code-of.ts';
import { OPERATIONS } from './samples.ts';

const LIMITS = { maxKeyBytes: 4_096, maxValueBytes: 1_024 };
const operation = OPERATIONS.increment;
const encoded = encodeOperation(operation);

describe('an operation with acknowledged responses', () => {
  it('has a prefix of three bytes with the distance to the acknowledged sequence, and is otherwise unchanged', () => {
    const bytes = prependSessionPrefix({ ackDistance: 0x0102 }, encoded);
    expect(Buffer.from(bytes).toString('hex')).toBe(`020102${Buffer.from(encoded).toString('hex')}`);
    expect(plainBytes(decodePrefixedOperation(bytes, LIMITS))).toEqual({
      ok: true,
      value: { ackDistance: 0x0102, operation },
    });
    expect(plainBytes(decodePrefixedOperation(encoded, LIMITS))).toEqual({
      ok: true,
      value: { ackDistance: null, operation },
    });
  });

  it.each([
    ['its own response', [2, 0, 0, ...encoded]],
    ['nothing that could be read', [2, 1]],
    [
      'itself once more',
      [...prependSessionPrefix({ ackDistance: 1 }, prependSessionPrefix({ ackDistance: 1 }, encoded))],
    ],
    ['in a format to come', [4, 0, 1, ...encoded]],
  ])('is rejected when it acknowledges %s', (_, bytes) => {
    expect(decodePrefixedOperation(Uint8Array.from(bytes), LIMITS)).toMatchObject({ ok: false });
  });

  it('cannot be created with a distance that does not fit in two bytes', () => {
    for (const back of [0, -1, 0x1_0000, 1.5]) {
      expect(codeOf(() => prependSessionPrefix({ ackDistance: back }, encoded))).toBe('INVALID_ARGUMENT');
    }
  });

  it('is decoded from the log with the sequence up to which responses are acknowledged', () => {
    const requests = [7, 8, 1_000].map((back) => ({
      session: 5n,
      sequence: 8,
      principal: 'node' as const,
      credential: '',
      operation: prependSessionPrefix({ ackDistance: back }, encoded),
    }));
    const through = decodeEnvelope(encodeEnvelope(1, requests)).requests.map(
      ({ acknowledgedThrough }) => acknowledgedThrough,
    );
    expect(through).toEqual([1, 0, 0]);
  });
});

describe('an operation that follows or cancels earlier writes', () => {
  const order = { predecessors: [1, 0x0203], canceled: [4] };

  it.each([
    [null, ''],
    [9, '020009'],
  ])('has both lists behind the acknowledgement %s', (ackDistance, ackHex) => {
    const bytes = prependSessionPrefix({ ackDistance, order }, encoded);
    const hex = `${ackHex}0300020001000102030004${Buffer.from(encoded).toString('hex')}`;
    expect(Buffer.from(bytes).toString('hex')).toBe(hex);
    const value = { ackDistance, order, operation };
    expect(plainBytes(decodePrefixedOperation(bytes, LIMITS))).toEqual({ ok: true, value });
    expect(peekOperationType(bytes)).toBe('increment');
  });

  it.each([
    ['follows itself', [3, 0, 1, 0, 0, 0, 0, ...encoded]],
    ['cancels itself', [3, 0, 0, 0, 1, 0, 0, ...encoded]],
    ['has truncated counts', [3, 0, 1]],
    ['has a truncated list', [3, 0, 99, 0, 0, ...encoded]],
    ['has its acknowledgement last', [3, 0, 0, 0, 0, 2, 0, 1, ...encoded]],
    ['names more writes than a session has', [3, 4, 0, 0, 1, ...Array<number>(2_050).fill(1), ...encoded]],
  ])('is rejected if it %s', (_, bytes) => {
    const rejection = { ok: false, code: 'INVALID_ARGUMENT' };
    expect(decodePrefixedOperation(Uint8Array.from(bytes), LIMITS)).toMatchObject(rejection);
  });
});

describe('an operation on sessions or leases', () => {
  it.each([
    [99, false],
    [100, true],
    [2 ** 40, true],
    [2 ** 40 + 1, false],
  ])('sessionOpen with a TTL of %d ms is accepted: %s', (ttlMs, ok) => {
    expect(decodePrefixedOperation(encodeOperation({ type: 'sessionOpen', ttlMs }), LIMITS).ok).toBe(ok);
  });

  it.each([
    'sessionOpen',
    'sessionRenew',
    'sessionClose',
    'sessionExpire',
    'resolve',
    'leaseGrant',
    'leaseRenew',
    'leaseRevoke',
    'leaseExpire',
  ] as const)(
    '%s is rejected if it is truncated, has trailing bytes or flags, or is inside a transaction',
    (type) => {
      const bytes = encodeOperation(OPERATIONS[type]);
      const flagged = Uint8Array.from(bytes);
      flagged[2] = 1;
      const step = [1, 0, 0, 0, bytes.length, ...bytes];
      const txn = [1, 5, 0, 0, 0, 0, 0, 1, ...step, 0, 0];
      for (const wrong of [bytes.subarray(0, -1), [...bytes, 0], flagged, txn]) {
        expect(decodePrefixedOperation(Uint8Array.from(wrong), LIMITS)).toMatchObject({
          code: 'INVALID_ARGUMENT',
        });
      }
    },
  );
});
