import { expect, test } from 'vitest';

import { RevisionTimes } from '../../../src/kv/history/revision-times.ts';
import { autoCompactionRevision } from '../../../src/kv/index.ts';
import { DEFAULT_HISTORY } from '../../../src/wire/node-defaults.ts';
import { compact, put, Store } from './store.ts';

/** One put per second: second s creates revision s + 2. */
function afterSeconds(seconds: number): Store {
  const store = new Store();
  for (let second = 0; second <= seconds; second++) store.runAt(second * 1_000, put('k', String(second)));
  return store;
}

// Guarantees: DATA-4
test.each([
  [
    'nothing, when neither bound is reached',
    { retentionMs: 200_000, retainedRevisions: 200, retainedBytes: Infinity },
    null,
  ],
  [
    'by age, to what was there before the mark at 60 s',
    { retentionMs: 40_000, retainedRevisions: 200, retainedBytes: Infinity },
    61,
  ],
  ['by number', { retentionMs: 200_000, retainedRevisions: 20, retainedBytes: Infinity }, 82],
  [
    'whichever keeps less: by age',
    { retentionMs: 10_000, retainedRevisions: 50, retainedBytes: Infinity },
    91,
  ],
  [
    'whichever keeps less: by number',
    { retentionMs: 90_000, retainedRevisions: 50, retainedBytes: Infinity },
    52,
  ],
])('the retention limits determine the revision to compact to: %s', (_what, kept, due) => {
  const store = afterSeconds(100);
  expect(autoCompactionRevision(store.machine.history, kept)).toBe(due);
});

test('no compaction is due after the due one was applied, or in an empty store', () => {
  const store = afterSeconds(100);
  const kept = { retentionMs: 40_000, retainedRevisions: 200, retainedBytes: Infinity };
  store.runAt(100_000, compact(autoCompactionRevision(store.machine.history, kept) ?? 0));
  expect(autoCompactionRevision(store.machine.history, kept)).toBe(null);
  expect(autoCompactionRevision(new Store().machine.history, kept)).toBe(null);
});

test('the revision at a given time is still found precisely after weeks without writes', () => {
  const times = new RevisionTimes();
  const weeksMs = 14 * 24 * 60 * 60 * 1_000;
  for (let ms = 0; ms < weeksMs; ms += 10_000) times.record(ms, 7);
  for (let second = 0; second < 100; second += 1) times.record(weeksMs + second * 1_000, 7 + second);
  expect(times.revisionAt(weeksMs - 1)).toBe(7);
  expect(times.revisionAt(weeksMs + 65_000)).toBeGreaterThanOrEqual(8 + 50);
});

test('by default, a small history is kept however old it is', () => {
  const store = afterSeconds(100);
  store.runAt(365 * 24 * 3_600_000, put('k', 'a year later'));
  expect(autoCompactionRevision(store.machine.history, DEFAULT_HISTORY)).toBe(null);
});

// Guarantees: DATA-4
test('after a month without a compaction, a full store still finds the revision of half a minute ago', () => {
  const times = new RevisionTimes();
  const seconds = 30 * 24 * 3_600;
  // `record` gets the revision before the entry.
  for (let second = 10; second <= seconds; second += 10) times.record(second * 1_000, second - 10);
  for (const age of [30, 3_600, seconds / 2]) {
    const error = seconds - age - times.revisionAt((seconds - age) * 1_000);
    expect(error).toBeGreaterThanOrEqual(0);
    expect(error).toBeLessThanOrEqual(age / 100);
  }
});

test.each([
  ['a large deletion is discarded too', 1_000_000, 11],
  ['a small one stays available to watches', 1_000, null],
])('after a compaction at the current revision, %s', (_, valueBytes, due) => {
  const store = new Store();
  for (let key = 0; key < 8; key += 1) store.run(put(`k${key}`, 'v'.repeat(valueBytes)));
  const target = { start: Buffer.from('k'), end: Buffer.from('l') };
  store.run({ type: 'delete', target, conditions: [], returnPrevious: false });
  expect(autoCompactionRevision(store.machine.history, DEFAULT_HISTORY)).toBe(null);
  store.run(compact(10));
  expect(autoCompactionRevision(store.machine.history, DEFAULT_HISTORY)).toBe(due);
});
