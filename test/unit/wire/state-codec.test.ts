import { describe, expect, it } from 'vitest';

import type { StateRow } from '../../../src/kv/contract/state-row.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { StateRowReader } from '../../../src/wire/snapshots/state-codec.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { stateStream } from '../../support/state-stream.ts';

const text = new TextEncoder();
const key = text.encode('a');
const value = text.encode('one');
const session = 2n ** 40n;
const principal = 'user:ci';

/** One row of each kind. The type ensures that the list is complete. */
const ROWS: { readonly [K in StateRow['type']]: Extract<StateRow, { type: K }> } = {
  scalars: {
    type: 'scalars',
    appliedIndex: 7,
    clusterTimeMs: 2 ** 41,
    revision: 300,
    compactRevision: 2,
    origin: { revision: 1, idOffset: 9n },
  },
  lease: {
    type: 'lease',
    id: -5n,
    ttlMs: 1_000,
    deadlineMs: 2 ** 33,
    isInherited: true,
    isShared: false,
    principal,
  },
  clocks: {
    type: 'clocks',
    atMs: 5,
    outageMs: 2 ** 33,
    timeOfDayMs: 2 ** 41,
    latestTimeOfDayMs: 2 ** 41 + 3,
    clockLagMs: 0,
  },
  session: {
    type: 'session',
    id: session,
    number: 7n,
    ttlMs: 1_000,
    deadlineMs: 2 ** 33,
    acknowledgedThrough: 3,
    principal,
  },
  storedResponse: {
    type: 'storedResponse',
    session,
    sequence: 5,
    response: { type: 'increment', revision: 300, value: 9n },
  },
  fence: { type: 'fence', prefix: key, waitQueue: value, principal },
  eventLog: { type: 'eventLog', kind: 2, atMs: 7, details: value },
  login: { type: 'login', id: 1n, userId: 2n, expiresAtMs: 3, deadlineMs: 4 },
  access: { type: 'access', revision: 5, changes: value },
  leaseLimit: { type: 'leaseLimit', maxLeases: 300 },
  import: { type: 'import', phase: 'finished', id: -5n, batchCount: 3, revision: 300 },
  record: {
    type: 'record',
    record: { key, value, createRevision: 1, modRevision: 2, version: 3, lease: -5n },
  },
  put: { type: 'put', revision: 300, key, value, lease: 6n },
  delete: { type: 'delete', revision: 300, key },
  newCluster: { type: 'newCluster', revision: 300, clusterId: 'ab', ageMs: 5, preserveTtls: false },
};
const NEVER: StateRow = { type: 'storedResponse', session, sequence: 4, response: null };

const SCALARS =
  '04 00000031 01 0000000000000007 0000020000000000 000000000000012c 0000000000000002 0000000000000001 0000000000000009';

/** The bytes of format 4, which must never change, because a node must be able to read its own files. */
const GOLDEN: readonly (readonly [row: StateRow, hex: string])[] = [
  [ROWS.scalars, SCALARS],
  [
    ROWS.lease,
    '0000002a 02 fffffffffffffffb 00000000000003e8 0000000200000000 0000000000000001 0007 757365723a6369',
  ],
  [
    ROWS.session,
    '00000032 03 0000010000000000 0000000000000007 00000000000003e8 0000000200000000 0000000000000003 0007 757365723a6369',
  ],
  [
    ROWS.storedResponse,
    '00000024 04 0000010000000000 0000000000000005 0000000f 91 93 03 cd012c d30000000000000009',
  ],
  [NEVER, '00000017 04 0000010000000000 0000000000000004 00000002 91 c0'],
  [
    ROWS.record,
    '0000002b 05 0000000000000001 0000000000000002 0000000000000003 fffffffffffffffb 0001 61 00000003 6f6e65',
  ],
  [ROWS.put, '0000001b 06 000000000000012c 0000000000000006 0001 61 00000003 6f6e65'],
  [ROWS.delete, '0000000c 07 000000000000012c 0001 61'],
  [ROWS.leaseLimit, '00000009 0b 000000000000012c'],
  [ROWS.login, '00000021 11 0000000000000001 0000000000000002 0000000000000003 0000000000000004'],
  [ROWS.import, '00000021 0c 0000000000000001 fffffffffffffffb 0000000000000003 000000000000012c'],
  [ROWS.newCluster, '0000001d 13 000000000000012c 0000000000000002 0000000000000005 0002 6162'],
  [
    { ...ROWS.newCluster, ageMs: undefined, preserveTtls: true },
    '0000001d 13 000000000000012c 0000000000000001 0000000000000000 0002 6162',
  ],
  [ROWS.clocks, '00000021 12 0000000000000005 0000000200000000 0000020000000000 0000020000000003'],
  [
    { ...ROWS.clocks, clockLagMs: 7 },
    '00000029 14 0000000000000005 0000000200000000 0000020000000000 0000020000000003 0000000000000007',
  ],
  [ROWS.access, '00000010 09 0000000000000005 00000003 6f6e65'],
  [ROWS.fence, '00000014 08 0001 61 0007 757365723a6369 00000003 6f6e65'],
];

function bytesOf(hex: string): Uint8Array {
  return Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex'));
}

describe('the rows of a snapshot', () => {
  it('are encoded as exactly the recorded bytes', () => {
    for (const [row, hex] of GOLDEN) {
      expect(Buffer.from(stateStream([row])).toString('hex')).toBe(hex.replaceAll(' ', ''));
    }
  });

  it('can be read from one stream that is divided anywhere', () => {
    const stream = bytesOf(GOLDEN.map(([, hex]) => hex).join(''));
    for (let cut = 0; cut <= stream.length; cut += 1) {
      const reader = new StateRowReader();
      const rows = [...reader.push(stream.slice(0, cut)), ...reader.push(stream.slice(cut))];
      expect(plainBytes(rows)).toEqual(GOLDEN.map(([row]) => row));
      expect(reader.isDone).toBe(true);
    }
  });

  it('are reported as complete only when the stream ends at the end of a row', () => {
    const stream = bytesOf(SCALARS + GOLDEN[1]?.[1]);
    const reader = new StateRowReader();
    const done: number[] = [];
    for (let at = 0; at <= stream.length; at += 1) {
      if (reader.isDone) done.push(at);
      reader.push(stream.subarray(at, at + 1));
    }
    expect(done).toEqual([54, stream.length]);
  });

  it('contain keys and values as views of the received chunk', () => {
    const stream = bytesOf(SCALARS + GOLDEN[6]?.[1]);
    const [, put] = new StateRowReader().push(stream);
    if (put?.type !== 'put' || put.value === 'keep') throw new Error('not a put');
    expect(put.key.buffer).toBe(stream.buffer);
    expect(put.value.buffer).toBe(stream.buffer);
  });

  it('allocate no memory for a declared row length before the data arrives', () => {
    const { arrayBuffers } = process.memoryUsage();
    const readers = Array.from({ length: 20 }, () => {
      const reader = new StateRowReader();
      expect(reader.push(bytesOf(`${SCALARS} 02000000 05`))).toHaveLength(1);
      return reader;
    });
    expect(process.memoryUsage().arrayBuffers - arrayBuffers).toBeLessThan(32 << 20);
    expect(readers.some(({ isDone }) => isDone)).toBe(false);
  });
});

it('writing a row that is too large to be read back throws', () => {
  const put: StateRow = { ...ROWS.put, value: new Uint8Array(32 << 20) };
  expect(() => stateStream([put])).toThrow('a snapshot row of 33554456 bytes exceeds the limit');
});

describe('a stream is rejected', () => {
  it.each([
    ['of another format', '01', 'FORMAT_UNSUPPORTED', 'format 1; this version reads format 4'],
    [
      'without scalars',
      '04 0000000c 07 000000000000012c 0001 61',
      'CORRUPT',
      'the metadata row must be first and occur only once',
    ],
    ['with two of them', SCALARS + SCALARS.slice(3), 'CORRUPT', 'must be first and occur only once'],
    ['with an empty row', `${SCALARS} 00000000`, 'CORRUPT', 'invalid row length 0,'],
    ['with a row beyond all measure', `${SCALARS} 02000001`, 'CORRUPT', 'invalid row length 33554433,'],
    ['with an unknown kind', `${SCALARS} 00000001 63`, 'CORRUPT', 'unknown row kind 99'],
    ['with a row that is short', `${SCALARS} 00000003 07 0000`, 'CORRUPT', 'kind 7 is truncated'],
    [
      'with a row that is long',
      `${SCALARS} 0000000d 07 000000000000012c 0001 61 00`,
      'CORRUPT',
      'or has trailing bytes',
    ],
    [
      'with a number beyond 2^53',
      `${SCALARS} 0000000c 07 002000000000000c 0001 61`,
      'CORRUPT',
      'integer exceeds 2^53 - 1',
    ],
    [
      'with a response that is none',
      `${SCALARS} 00000017 04 0000010000000000 0000000000000004 00000002 91 c3`,
      'CORRUPT',
      'a stored response is malformed: expected a tagged tuple',
    ],
    [
      'with two responses to one request',
      `${SCALARS} 00000018 04 0000010000000000 0000000000000004 00000003 92 c0 c0`,
      'CORRUPT',
      'expected one stored response per request',
    ],
  ])('%s', (_, hex, code, message) => {
    const read = (): unknown => new StateRowReader().push(bytesOf(hex));
    expect(read).toThrow(message);
    expect(read).toThrow(expect.objectContaining({ code }));
    expect(read).toThrow(QuorateError);
  });
});
