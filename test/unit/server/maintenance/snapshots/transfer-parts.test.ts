import { expect, test } from 'vitest';

import { MAX_PARTS, PartAssembler } from '../../../../../src/server/maintenance/snapshots/transfer-parts.ts';
import { idAt, metadataAt } from '../../../storage/snapshot-calls.ts';

/** Each part has one byte. */
const CHUNK_BYTES = 4;
const MANIFEST = { ...metadataAt({ index: 1, term: 1 }), id: idAt(1), bytes: 10_000, chunks: [] };
const TIMELY = Array.from({ length: 20 }, () => 30);

/** Returns an assembler that has received one window of parts after each of these delays. */
function afterRoundTrips(delaysMs: readonly number[]): PartAssembler {
  const parts = new PartAssembler(MANIFEST, CHUNK_BYTES, 0);
  for (const delayMs of delaysMs) {
    const requested = [...parts.nextRequests(Infinity, 0)];
    for (const part of requested) parts.receive(part, Uint8Array.of(part), delayMs);
  }
  return parts;
}

test.each([
  { event: 'twenty timely round trips', delaysMs: TIMELY, window: MAX_PARTS },
  { event: 'one pause', delaysMs: [...TIMELY, 100], window: MAX_PARTS / 2 },
  { event: 'lasting congestion', delaysMs: [...TIMELY, 100, 100, 100, 100, 100, 100], window: 2 },
])('after $event, $window parts of a snapshot are requested at once', ({ delaysMs, window }) => {
  expect([...afterRoundTrips(delaysMs).nextRequests(Infinity, 0)]).toHaveLength(window);
});

test('only complete chunks are written, at most eight at a time', () => {
  const sevenParts = afterRoundTrips([30, 30, 30]);
  expect(sevenParts.takeChunks()).toEqual(Buffer.of(0, 1, 2, 3));
  expect(sevenParts.takeChunks()).toBeNull();
  expect(afterRoundTrips(TIMELY).takeChunks()).toHaveLength(8 * CHUNK_BYTES);
});
