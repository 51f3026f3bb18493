import { expect, test } from 'vitest';

import { RevisionTimes } from '../../../src/kv/history/revision-times.ts';

test('a revision has a period that contains its time, unless it came in a snapshot', () => {
  const times = new RevisionTimes();
  // The snapshot has revision 10. The entry at N seconds creates revision N + 1.
  for (let revision = 10; revision < 5_000; revision += 1) times.record(1_000 * revision, revision);
  expect(times.periodOf(10)).toBeNull();
  expect(times.periodOf(12)).toMatchObject({ fromMs: 10_000, untilMs: 11_000 });
  expect(times.periodOf(4_999)).toMatchObject({ fromMs: 4_998_000, untilMs: 4_998_000 });
  expect(times.periodOf(5_000)).toMatchObject({ fromMs: 4_999_000, untilMs: 4_999_000 });
});
