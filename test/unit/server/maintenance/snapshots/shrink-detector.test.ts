import { expect, test } from 'vitest';

import { StateRestorer } from '../../../../../src/kv/index.ts';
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

test('the copy of a backup is replaced by two snapshots, however little history it has', () => {
  const store = new Store();
  store.run(put('key', 'old'), put('key', 'new'));
  const restorer = new StateRestorer();
  for (const row of [...store.machine.capture().pages()].flat()) restorer.add(row);
  restorer.add({ type: 'newCluster', revision: 1_000, clusterId: 'ab' });
  const detector = new ShrinkDetector(restorer.finish(), []);
  const due = [1, 2, 3].map(() => {
    const isDue = detector.check(1024 * 1024);
    detector.onSnapshotStarted();
    detector.onSnapshotCreated();
    return isDue;
  });
  expect(due).toEqual([true, true, false]);
});
