import { expect, onTestFinished, test, vi } from 'vitest';

import { NodeClock } from '../../../src/console/data/node-clock.ts';

const HEADER = 'Sat, 09 Jan 2027 03:00:00 GMT';
const HEADER_MS = Date.parse(HEADER);

test.for([
  { header: HEADER, browserMs: 700, expectedMs: 700 },
  { header: HEADER, browserMs: 600_000, expectedMs: 1_020 },
  { header: HEADER, browserMs: -600_000, expectedMs: 0 },
  { header: null, browserMs: 600_000, expectedMs: 600_000 },
])(
  'with the header $header, a browser at $browserMs ms shows $expectedMs ms',
  ({ header, browserMs, expectedMs }) => {
    vi.useFakeTimers({ now: HEADER_MS + browserMs });
    onTestFinished(() => void vi.useRealTimers());
    const clock = new NodeClock();
    clock.adjust(header, Date.now() - 20);
    expect(clock.timeMs() - HEADER_MS).toBe(expectedMs);
  },
);
