import { describe, expect, it } from 'vitest';

import { decodeEnvelope, encodeEnvelope } from '../../../src/wire/log/envelope.ts';
import type { Operation } from '../../../src/wire/messages/client-protocol.ts';
import {
  decodeOperationWithAck,
  prependSessionAck,
} from '../../../src/wire/operations/acknowledged-operation.ts';
import { peekKey } from '../../../src/wire/operations/header.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { codeOf } from './code-of.ts';
import { OPERATIONS } from './samples.ts';

const LIMITS = { maxKeyBytes: 4_096, maxValueBytes: 1_024 };
const operation = OPERATIONS.increment;
const encoded = encodeOperation(operation);

describe('an operation with acknowledged responses', () => {
  it('has a prefix of three bytes with the distance to the acknowledged sequence, and is otherwise unchanged', () => {
    const bytes = prependSessionAck(0x0102, encoded);
    expect(Buffer.from(bytes).toString('hex')).toBe(`020102${Buffer.from(encoded).toString('hex')}`);
    expect(plainBytes(decodeOperationWithAck(bytes, LIMITS))).toEqual({
      ok: true,
      value: { ackDistance: 0x0102, operation },
    });
    expect(plainBytes(decodeOperationWithAck(encoded, LIMITS))).toEqual({
      ok: true,
      value: { ackDistance: null, operation },
    });
  });

  it.each([
    ['its own response', [2, 0, 0, ...encoded]],
    ['nothing that could be read', [2, 1]],
    ['itself once more', [...prependSessionAck(1, prependSessionAck(1, encoded))]],
    ['in a format to come', [3, 0, 1, ...encoded]],
  ])('is rejected when it acknowledges %s', (_, bytes) => {
    expect(decodeOperationWithAck(Uint8Array.from(bytes), LIMITS)).toMatchObject({ ok: false });
  });

  it('reveals its key without being decoded if it is a single-key write, and no key otherwise', () => {
    const key = Buffer.from('key');
    const conditions = [{ type: 'present' }, { type: 'version', version: 3 }] as const;
    const deletion = { type: 'delete', conditions: [], returnPrevious: true } as const;
    const put = { type: 'put', key, value: Buffer.from('v'), conditions, returnPrevious: true } as const;
    const writes: readonly (readonly [Operation, string | undefined])[] = [
      [put, 'key'],
      [{ type: 'increment', key, by: 1n }, 'key'],
      [{ ...deletion, target: { start: key, end: null } }, 'key'],
      [{ ...deletion, target: { start: key, end: Buffer.from('l') } }, undefined],
      [{ type: 'txn', when: [], do: [put], otherwise: [] }, undefined],
      [{ type: 'leaseRevoke', id: 1n }, undefined],
    ];
    for (const [write, text] of writes) {
      const plain = encodeOperation(write);
      const told = [plain, prependSessionAck(1, plain)].map((bytes) => peekKey(bytes));
      expect(told.map((found) => found && Buffer.from(found).toString())).toEqual([
        text ?? null,
        text ?? null,
      ]);
    }
  });

  it('cannot be created with a distance that does not fit in two bytes', () => {
    for (const back of [0, -1, 0x1_0000, 1.5]) {
      expect(codeOf(() => prependSessionAck(back, encoded))).toBe('INVALID_ARGUMENT');
    }
  });

  it('is decoded from the log with the sequence up to which responses are acknowledged', () => {
    const requests = [7, 8, 1_000].map((back) => ({
      session: 5n,
      sequence: 8,
      principal: 'node' as const,
      credential: '',
      operation: prependSessionAck(back, encoded),
    }));
    const through = decodeEnvelope(encodeEnvelope(1, requests)).requests.map(
      ({ acknowledgedThrough }) => acknowledgedThrough,
    );
    expect(through).toEqual([1, 0, 0]);
  });
});

describe('an operation on sessions or leases', () => {
  it.each([
    [99, false],
    [100, true],
    [2 ** 40, true],
    [2 ** 40 + 1, false],
  ])('sessionOpen with a TTL of %d ms is accepted: %s', (ttlMs, ok) => {
    expect(decodeOperationWithAck(encodeOperation({ type: 'sessionOpen', ttlMs }), LIMITS).ok).toBe(ok);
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
        expect(decodeOperationWithAck(Uint8Array.from(wrong), LIMITS)).toMatchObject({
          code: 'INVALID_ARGUMENT',
        });
      }
    },
  );
});
