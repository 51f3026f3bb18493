import { expect, test } from 'vitest';

import { TransferPacer } from '../../../../src/server/scheduling/transfer-pacer.ts';

const STEP_BYTES = 64 * 1024;
const RUN_MS = 100_000;

/** Returns the part of the time in which a transfer runs whose steps take a millisecond. */
function shareOfTransfer(to: 'backup' | 'peer', requestsPerSecond: number, writtenBytesPerMs = 0): number {
  let now = 0;
  let steps = 0;
  const pacer = new TransferPacer({ now: () => now }, () => ({
    requests: Math.floor((requestsPerSecond * now) / 1_000),
    writtenBytes: writtenBytesPerMs * now,
  }));
  for (; now < RUN_MS; steps += 1) now += 1 + (to === 'peer' ? pacer.peerWaitMs(STEP_BYTES) : pacer.waitMs());
  return steps / RUN_MS;
}

test.each([
  [0, 1],
  [20, 0.94],
  [240, 0.29],
  [50_000, 0.29],
])('beside %i requests a second, a transfer runs for %f of the time', (requests, share) => {
  expect(shareOfTransfer('backup', requests)).toBeCloseTo(share);
  expect(shareOfTransfer('peer', requests)).toBeCloseTo(share);
});

test('beside a few large writes a backup pauses, and a peer gets twice as much as is written', () => {
  expect(shareOfTransfer('backup', 20, 0.4 * STEP_BYTES)).toBeCloseTo(0.29);
  expect(shareOfTransfer('peer', 20, 0.4 * STEP_BYTES)).toBeCloseTo(0.8);
});
