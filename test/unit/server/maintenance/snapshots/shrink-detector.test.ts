import { expect, test } from 'vitest';

import { ShrinkDetector } from '../../../../../src/server/maintenance/snapshots/shrink-detector.ts';
import { compact, put, Store } from '../../../kv/store.ts';

test('compaction every five minutes causes additional snapshots only after the load ends', () => {
  const store = new Store();
  const detector = new ShrinkDetector(store.machine, []);
  const dueAtMinutes: number[] = [];
  let previousRevision = 0;
  for (let minute = 1; minute <= 120; minute += 1) {
    if (minute <= 60) store.run(put('key', 'v'.repeat(1_000)));
    detector.onEntryApplied();
    if (minute % 5 === 0) {
      store.run(compact(previousRevision));
      previousRevision = store.machine.revision;
    }
    if (!detector.check(0)) continue;
    dueAtMinutes.push(minute);
    detector.onSnapshotStarted();
    detector.onSnapshotCreated();
  }
  expect(dueAtMinutes).toEqual([61, 62, 65, 66]);
});

const RESTORED = { bytes: 100, terms: [] };
const OWN = { bytes: 100, terms: [{ from: 2, term: 2, id: 1 }] };

test.for([
  { snapshots: 'that of a restore', manifests: [RESTORED], expected: [true, true, false] },
  { snapshots: 'its own and that of a restore', manifests: [OWN, RESTORED], expected: [true, false, false] },
  { snapshots: 'its own', manifests: [OWN, OWN], expected: [false, false, false] },
])(
  'a node replaces only the snapshot of a restore when it starts with $snapshots',
  ({ manifests, expected }) => {
    const detector = new ShrinkDetector(new Store().machine, manifests);
    const due = expected.map(() => {
      const isDue = detector.check(1024 * 1024);
      detector.onSnapshotStarted();
      detector.onSnapshotCreated();
      return isDue;
    });
    expect(due).toEqual(expected);
  },
);
