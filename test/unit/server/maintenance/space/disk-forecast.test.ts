import { expect, test } from 'vitest';

import { DiskForecast } from '../../../../../src/server/maintenance/space/disk-forecast.ts';

const MINUTE_MS = 60_000;
const GIB = 2 ** 30;

test.each([359, 420])(
  'after a pause of %i minutes, one snapshot is not taken for a trend',
  (pauseMinutes) => {
    const forecast = new DiskForecast();
    for (let minute = 0; minute <= 360; minute++) forecast.observe(100 * GIB, minute * MINUTE_MS);
    forecast.observe(100 * GIB, (360 + pauseMinutes) * MINUTE_MS);
    forecast.observe(99 * GIB, (361 + pauseMinutes) * MINUTE_MS);
    expect(forecast.projectedFreeBytes).toBeGreaterThan(99 * GIB);
  },
);
