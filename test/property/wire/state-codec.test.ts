import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import type { StateRow } from '../../../src/kv/contract/state-row.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { STATE_FORMAT, StateRowReader } from '../../../src/wire/snapshots/state-codec.ts';
import { stateRows } from '../../support/arbitraries/state-rows.ts';
import { corrupt, corruptions } from '../../support/corruption.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { runs } from '../../support/runs.ts';
import { stateChunks, stateStream } from '../../support/state-stream.ts';

/**
 * `cuts` contains the lengths of the chunks, and is repeated. An incomplete row at the end is not returned.
 */
function read(stream: Uint8Array, cuts: readonly number[]): { rows: readonly StateRow[]; isDone: boolean } {
  const reader = new StateRowReader();
  const rows: StateRow[] = [];
  let at = 0;
  for (let chunk = 0; at < stream.length; chunk += 1) {
    const end = at + (cuts[chunk % cuts.length] ?? 1);
    rows.push(...reader.push(stream.slice(at, end)));
    at = end;
  }
  return { rows, isDone: reader.isDone };
}

const cuts = fc.array(fc.integer({ min: 1, max: 90 }), { minLength: 1, maxLength: 6 });

it('the rows of a snapshot are unchanged by encoding and decoding, wherever the stream is divided', async () => {
  await fc.assert(
    fc.property(stateRows, cuts, (rows, lengths) => {
      expect(plainBytes(read(stateStream(rows), lengths))).toEqual({ rows, isDone: true });
    }),
    { numRuns: runs(1_000) },
  );
});

it('a snapshot stream that is split into chunks of any size joins to the same bytes, and only the last chunk is short', async () => {
  await fc.assert(
    fc.property(stateRows, fc.integer({ min: 1, max: 300 }), (rows, chunkBytes) => {
      const chunks = stateChunks(rows, chunkBytes);
      expect(Buffer.concat(chunks).equals(stateStream(rows))).toBe(true);
      expect(new Set(chunks.slice(0, -1).map(({ length }) => length)).size).toBeLessThanOrEqual(1);
      expect(chunks.at(-1)?.length).toBeLessThan(chunkBytes);
    }),
    { numRuns: runs(1_000) },
  );
});

/** Returns what is wrong with the stream; null if it is valid or the beginning of a valid one. */
function flawOf(stream: Uint8Array, lengths: readonly number[]): string | null {
  try {
    const { rows } = read(stream, lengths);
    expect(plainBytes(read(stateStream(rows), [stream.length + 1]).rows)).toEqual(plainBytes(rows));
    return null;
  } catch (error) {
    if (QuorateError.is(error)) return error.code;
    throw error;
  }
}

it('a corrupt stream is rejected as corrupt or as another format, or its rows are unchanged by encoding and decoding', async () => {
  const codes = new Set<string | null>();
  await fc.assert(
    fc.property(stateRows, corruptions, cuts, (rows, list, lengths) => {
      codes.add(flawOf(corrupt(stateStream(rows), list), lengths));
    }),
    { numRuns: runs(5_000) },
  );
  expect(codes).toEqual(new Set([null, 'CORRUPT', 'FORMAT_UNSUPPORTED']));
});

it('arbitrary bytes are rejected as corrupt or as another format, or decode to valid rows', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), cuts, (bytes, lengths) => {
      // Begins with the format, a length of two bytes and a kind, so that not all streams fail at the format.
      const begun = Uint8Array.of(
        STATE_FORMAT,
        0,
        0,
        0,
        (bytes[0] ?? 0) % 64,
        1 + ((bytes[1] ?? 0) % 8),
        ...bytes,
      );
      expect([null, 'CORRUPT']).toContain(flawOf(begun, lengths));
      expect([null, 'CORRUPT', 'FORMAT_UNSUPPORTED']).toContain(flawOf(bytes, lengths));
    }),
    { numRuns: runs(3_000) },
  );
});
