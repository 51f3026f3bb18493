import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';

import { createStateMachine } from '../../../src/kv/index.ts';
import { openOfflineDirectory } from '../../../src/restore/inspection/offline-directory.ts';
import { offlineStateOptions } from '../../../src/restore/inspection/offline-state.ts';
import { salvageState } from '../../../src/restore/inspection/salvage.ts';
import { applyEntry } from '../../../src/server/maintenance/snapshots/restore.ts';
import { LAST, putAt, survivorDirectory } from '../../unit/restore/inspection/survivor.ts';
import { CORRUPTIONS, corruptCopies, fingerprint } from './corrupt-files.ts';

function digestAt(index: number): unknown {
  const machine = createStateMachine();
  while (machine.appliedIndex < index) applyEntry(machine, putAt(machine.appliedIndex + 1));
  return machine.digest();
}

for (const [name, corruptions] of Object.entries(CORRUPTIONS)) {
  test(`${name}: salvage returns a prefix of the history, reports any loss, and changes no byte`, async () => {
    for await (const { copy, file } of corruptCopies(await survivorDirectory(), corruptions)) {
      const before = await fingerprint(copy);
      await using directory = await openOfflineDirectory(copy);
      const { machine, losses } = await salvageState(
        directory,
        offlineStateOptions(tmpdir()),
        new AbortController().signal,
      );
      const { appliedIndex } = machine;
      expect(await fingerprint(copy)).toEqual(before);
      expect(machine.digest(), file).toEqual(digestAt(appliedIndex));
      expect(appliedIndex === LAST || losses.length > 0, file).toBe(true);
      // The table has the first half of the entries, and the write-ahead log the second.
      const minIndex = { '.ldb': 0, '.log': LAST / 2 }[file.slice(-4)] ?? LAST;
      expect(appliedIndex, file).toBeGreaterThanOrEqual(minIndex);
    }
  });
}
