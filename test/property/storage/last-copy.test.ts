import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';

import { enterDirectory } from '../../../src/server/inspection/data-at-rest.ts';
import { readLastCopy } from '../../../src/server/inspection/last-copy.ts';
import { offline } from '../../../src/server/inspection/offline-state.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { LAST, survivor } from '../../unit/server/inspection/survivor.ts';
import { DAMAGES, damagedCopies, fingerprint } from './damaged-files.ts';

/** Returns the state, or the code of the refusal. */
async function rescued(folder: string): Promise<string> {
  try {
    await using place = await enterDirectory(folder);
    const { machine, committedIndex } = await readLastCopy(
      place,
      offline(tmpdir()),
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
    const wrong = [...ends.keys()].filter((end) => end !== whole && !/^(?:CORRUPT|RECOVERING)$/.test(end));
    expect(wrong).toEqual([]);
  });
}
