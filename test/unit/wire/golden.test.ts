import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { decodeEnvelope, encodeEnvelope } from '../../../src/wire/log/envelope.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { FRAMES, OPERATION_FORMATS } from './formats.ts';
import { OPERATIONS } from './samples.ts';

/**
 * The bytes of version 1, which must never change. If this test fails, a format has changed: nodes and
 * clients of different releases would misread each other, or a node its own log. Give the change a new
 * version, and add its bytes beside these.
 */
const GOLDEN: Readonly<Record<string, string>> = JSON.parse(
  readFileSync(new URL('golden-v1.json', import.meta.url), 'utf8'),
);

describe('the bytes of version 1', () => {
  const formats = [...FRAMES, ...OPERATION_FORMATS];

  it.each(formats)('are unchanged for $title', ({ title, bytes }) => {
    expect(Buffer.from(bytes).toString('hex')).toBe(GOLDEN[title]);
  });

  it.each(formats)('have the same meaning as before for $title', ({ title, sample, decode }) => {
    expect(plainBytes(decode(Buffer.from(GOLDEN[title] ?? '', 'hex')))).toEqual(sample);
  });

  it('are unchanged for an envelope', () => {
    const head = { session: -1n, sequence: 2, principal: 'user:ci' as const, credential: 'certificate:1F' };
    const operation = OPERATIONS.increment;
    const data = encodeEnvelope(2 ** 41, [{ ...head, operation: encodeOperation(operation) }]);
    expect(Buffer.from(data).toString('hex')).toBe(GOLDEN['envelope']);
    const requests = [{ ...head, acknowledgedThrough: 0, weight: 1, operation }];
    expect(plainBytes(decodeEnvelope(data))).toEqual({ rules: '0.3', clusterTimeMs: 2 ** 41, requests });
  });

  it.each(['0.4', '0.5'] as const)('are unchanged for an envelope of level %s', (rules) => {
    const realTime = { pausedMs: 700, timeOfDay: { earliestMs: 2 ** 40, latestMs: 2 ** 40 + 3 } };
    const data = encodeEnvelope(2 ** 41, [], undefined, { rules, realTime });
    expect(Buffer.from(data).toString('hex')).toBe(GOLDEN[`envelope ${rules}`]);
    expect(decodeEnvelope(data)).toEqual({ rules, clusterTimeMs: 2 ** 41, realTime, requests: [] });
  });

  it('are recorded for every current format, and for no other', () => {
    expect(Object.keys(GOLDEN).toSorted()).toEqual(
      ['envelope', 'envelope 0.4', 'envelope 0.5', ...formats.map(({ title }) => title)].toSorted(),
    );
  });
});
