import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import type { ErrorDetails } from '../../../src/wire/errors.ts';
import {
  decodeClientFrame,
  decodeServerFrame,
  encodeServerMessages,
} from '../../../src/wire/messages/client-codec.ts';
import { decodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { unpackFrame } from '../../support/any-frame.ts';
import { FRAMES, LIMITS } from './formats.ts';

const page = readFileSync(new URL('../../../docs/reference/protocol.md', import.meta.url), 'utf8');

/** Returns the rows below a heading, such as | `ping` | `[4, nonce]` |. */
function tuplesBelow(heading: string): readonly string[] {
  const section = page.split(/^## /mu).find((each) => each.startsWith(`${heading}\n`)) ?? '';
  return [...section.matchAll(/^\| `(\w+)` +\| `\[(\d+[\w, ]*)\]` +\|$/gmu)].map(
    (row) => `${row[1]}: ${row[2]}`,
  );
}

/**
 * Returns the same for a sample. Its fields have the order of the type's fields, which is that of the tuple.
 */
function tupleOf(sample: unknown, bytes: Uint8Array): string {
  const frame = unpackFrame(bytes, LIMITS);
  const tuple = frame.ok ? frame.value[0] : null;
  if (!Array.isArray(tuple) || typeof sample !== 'object' || sample === null) throw new Error('no message');
  const [type, ...fields] = Object.keys(sample);
  if (type !== 'type' || fields.length !== tuple.length - 1) throw new Error('a sample with other fields');
  return `${String(Reflect.get(sample, 'type'))}: ${[tuple[0], ...fields].join(', ')}`;
}

/** Every detail, with its number as its value. */
const PLACES: Required<Omit<ErrorDetails, 'operation' | 'reason' | 'key' | 'rangeEnd'>> = {
  leader: '0',
  retryAfterMs: 1,
  currentRevision: 2,
  limit: 3,
  actual: 4,
  hint: '5',
  compactRevision: 6,
  revision: 7,
  at: '8',
  ageMs: 9,
  current: 10,
};

describe('docs/reference/protocol.md', () => {
  it.each([
    ['Messages to a node', 'client '],
    ['Messages from a node', 'server '],
  ])('%s: names every message with its tag and its fields', (heading, kind) => {
    const messages = FRAMES.filter(({ title }) => title.startsWith(kind));
    expect(tuplesBelow(heading)).toEqual(messages.map(({ sample, bytes }) => tupleOf(sample, bytes)));
  });

  it('contains the numbers under which the details of errors are sent', () => {
    const row = page.split('\n').find((line) => line.startsWith('| `details`')) ?? '';
    const told = [...row.matchAll(/(\d+) ([a-zA-Z]+)/gu)].map(([, place, field]) => [field, Number(place)]);
    expect(told).toEqual(Object.entries(PLACES).map(([field, place]) => [field, Number(place)]));
    const failed = { type: 'failed', id: 1, code: 'FENCED', message: '', outcome: 'unknown' } as const;
    const frame = unpackFrame(encodeServerMessages([{ ...failed, details: PLACES }]), LIMITS);
    const pairs = Object.values(PLACES).map((place) => [Number(place), place]);
    expect(frame).toMatchObject({ value: [[expect.anything(), 1, 'FENCED', '', 2, pairs]] });
  });

  it('contains an example whose bytes have the described meaning', () => {
    const example = page.split('## Example')[1] ?? '';
    const [hello, put, written] = [
      ...example.matchAll(/^[→←] +((?:[0-9a-f]{2} +)+)(?:.*\n {2}([0-9a-f ]+) {3})?/gmu),
    ].map((line) => Buffer.from(`${line[1]}${line[2] ?? ''}`.replaceAll(' ', ''), 'hex'));
    if (hello === undefined || put === undefined || written === undefined) throw new Error('no example');
    expect(decodeClientFrame(hello, LIMITS)).toMatchObject({
      ok: true,
      value: [{ type: 'hello', client: 'test' }],
    });
    const write = decodeClientFrame(put, LIMITS);
    if (!write.ok || write.value[0]?.type !== 'write') throw new Error('not a write');
    const operation = decodeOperation(write.value[0].operation, { maxKeyBytes: 8, maxValueBytes: 3 });
    expect(operation).toMatchObject({
      ok: true,
      value: { type: 'put', conditions: [], returnPrevious: false },
    });
    const response = { type: 'put', revision: 2, previous: null };
    const value = [{ type: 'writeResponse', id: 1, term: 3, response }];
    expect(decodeServerFrame(written, LIMITS)).toEqual({ ok: true, value });
  });
});
