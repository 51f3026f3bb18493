import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { decodeEntries, encodeEntries } from '../../../src/wire/log/entry-codec.ts';
import {
  decodeEnvelope,
  encodeEnvelope,
  maxEncodedRequestBytes,
  peekClusterTime,
} from '../../../src/wire/log/envelope.ts';
import { userPrincipal } from '../../../src/wire/names/principals.ts';
import { decodeOperation, encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { operation } from '../../support/arbitraries/operations.ts';
import { entries } from '../../support/arbitraries/peer-messages.ts';
import { corrupt, corruptions } from '../../support/corruption.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { runs } from '../../support/runs.ts';

/** The length of an envelope without requests. */
const HEADER_BYTES = 18;
const LIMITS = { maxKeyBytes: 4_096, maxValueBytes: 1_024 };

describe('an operation', () => {
  it('is unchanged by encoding and decoding', async () => {
    await fc.assert(
      fc.property(operation, (op) => {
        const decoded = decodeOperation(encodeOperation(op), LIMITS);
        expect(plainBytes(decoded)).toEqual({ ok: true, value: op });
      }),
      { numRuns: runs(1_000) },
    );
  });

  it('with corrupt bytes is rejected, or decodes to an operation that encodes to exactly those bytes', async () => {
    await fc.assert(
      fc.property(operation, corruptions, (op, list) => {
        const bytes = corrupt(encodeOperation(op), list);
        const decoded = decodeOperation(bytes, LIMITS);
        if (decoded.ok) expect(plainBytes(encodeOperation(decoded.value))).toEqual(bytes);
        else expect(decoded.message).not.toBe('');
      }),
      { numRuns: runs(3_000) },
    );
  });
});

describe('entries', () => {
  it('are unchanged by encoding and decoding', async () => {
    await fc.assert(
      fc.property(entries, (list) => {
        expect(decodeEntries(encodeEntries(list))).toEqual(list);
      }),
      { numRuns: runs(1_000) },
    );
  });

  it('with corrupt bytes are rejected, or decode to entries that encode to exactly those bytes', async () => {
    await fc.assert(
      fc.property(entries, corruptions, (list, fault) => {
        const bytes = corrupt(encodeEntries(list), fault);
        const decoded = decodeEntries(bytes);
        if (decoded !== null) expect(Buffer.compare(encodeEntries(decoded), bytes)).toBe(0);
      }),
      { numRuns: runs(3_000) },
    );
  });
});

describe('an envelope', () => {
  const head = fc.record({
    session: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
    sequence: fc.maxSafeNat(),
    principal: fc.oneof(
      fc.constant('node' as const),
      fc.string({ unit: 'binary', maxLength: 3 }).map((name) => userPrincipal(name)),
    ),
    credential: fc.constantFrom('', 'token:0123456789abcdef', 'certificate:1F,A'),
  });
  const requests = fc.array(fc.tuple(head, operation), { maxLength: 5 });

  it('keeps its cluster time and requests through encoding and decoding, and is no longer than predicted', async () => {
    await fc.assert(
      fc.property(fc.maxSafeNat(), requests, (clusterTimeMs, list) => {
        const encoded = list.map(([rest, op]) => ({ ...rest, operation: encodeOperation(op) }));
        const data = encodeEnvelope(clusterTimeMs, encoded);
        const maxBytes = encoded.reduce((sum, each) => sum + maxEncodedRequestBytes(each), HEADER_BYTES);
        expect(data.length).toBeLessThanOrEqual(maxBytes);
        expect(peekClusterTime(data)).toBe(clusterTimeMs);
        const expected = list.map(([rest, op]) => ({
          ...rest,
          acknowledgedThrough: 0,
          weight: 1,
          operation: op,
        }));
        expect(plainBytes(decodeEnvelope(data))).toEqual({ rules: '0.3', clusterTimeMs, requests: expected });
      }),
      { numRuns: runs(1_000) },
    );
  });
});
