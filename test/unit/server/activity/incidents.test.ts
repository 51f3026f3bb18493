import { expect, test } from 'vitest';

import { INCIDENT_WINDOW_MS } from '../../../../src/admin/incidents.ts';
import { IncidentLog } from '../../../../src/server/metrics/incident-log.ts';

test('slow events count once a second, and for a quarter of an hour', () => {
  const log = new IncidentLog();
  log.recordSecond('pause', 0, { lastedMs: 600 });
  log.recordSecond('pause', 900, { lastedMs: 800 });
  log.recordSecond('pause', 2_000, { lastedMs: 500 });
  log.recordSecond('pause', 4_000, { lastedMs: 499 });
  expect(log.summarize(5_000)).toEqual([
    { kind: 'pause', peer: null, count: 2, longestMs: 800, lastMsAgo: 3_000 },
  ]);
  expect(log.summarize(INCIDENT_WINDOW_MS)).toMatchObject([{ count: 1, longestMs: 500 }]);
  expect(log.summarize(INCIDENT_WINDOW_MS + 2_000)).toEqual([]);
});

test('a wipe is reported for 24 hours', () => {
  const log = new IncidentLog();
  log.record('wipe', 0, { peer: 'n2' });
  expect(log.summarize(23 * 3_600_000)).toMatchObject([{ kind: 'wipe', peer: 'n2' }]);
  expect(log.summarize(24 * 3_600_000)).toEqual([]);
});
