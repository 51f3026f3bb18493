import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';

import { openOfflineDirectory } from '../../../src/server/restore/inspection/offline-directory.ts';
import { salvageState } from '../../../src/server/restore/inspection/salvage.ts';
import { offlineStateOptions } from '../../../src/server/restore/inspection/offline-state.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { LAST, survivor } from '../../unit/server/restore/inspection/survivor.ts';
import { DAMAGES, damagedCopies, fingerprint } from './damaged-files.ts';

/** Returns the state, or the code of the rejection. */
async function rescued(folder: string): Promise<string> {
  try {
    await using place = await openOfflineDirectory(folder);
    const { machine, committedIndex } = await salvageState(
      place,
      offlineStateOptions(tmpdir()),
      new AbortController().signal,
    );
    return `${machine.appliedIndex} ${machine.digest()}, ${committedIndex} committed`;
  } catch (error) {
    if (QuorateError.is(error)) return error.code;
    throw error;
  }
}

for (const [name, damages] of Object.entries(DAMAGES)) {
  test(`${name}: recovery from the last surviving directory returns all its data or is refused, and changes no byte`, async () => {
    const folder = await survivor();
    const whole = await rescued(folder);
    expect(whole).toMatch(new RegExp(`^${LAST} .*, 0 committed$`));
    const ends = new Map<string, string[]>();
    for await (const { copy, file } of damagedCopies(folder, damages)) {
      const before = await fingerprint(copy);
      const end = await rescued(copy);
      expect(await fingerprint(copy)).toEqual(before);
      ends.set(end, [...(ends.get(end) ?? []), file]);
    }
    const wrong = [...ends.keys()].filter((end) => end !== whole && !/^(?:CORRUPT|REPAIRING)$/.test(end));
    expect(wrong).toEqual([]);
  });
}
