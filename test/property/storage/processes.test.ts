import { rm } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it } from 'vitest';

import { openDirectory, openLogIn, rejection, temporaryDirectory } from '../../unit/storage/fixtures.ts';
import { append, commands, writeToLog } from '../../unit/storage/log-calls.ts';
import { buildChild, startChild } from './child.ts';
import { apply, EMPTY, modelOf, stepAt, writeFor } from './model.ts';

describe('two processes', () => {
  it('cannot open the same directory, and one process cannot open it twice', async () => {
    const program = await buildChild(await temporaryDirectory());
    const dir = await temporaryDirectory();
    const { directory } = await openLogIn(dir);
    expect(await startChild(program, 'open', dir).next()).toBe('DATA_LOCKED');
    expect(await rejection(openDirectory(dir))).toBe('DATA_LOCKED');
    await directory.close();
    expect(await startChild(program, 'open', dir).next()).toBe('open');
  });

  it('cannot both continue if the lock file was removed: the first one acknowledges no more writes', async () => {
    const program = await buildChild(await temporaryDirectory());
    const dir = await temporaryDirectory();
    const { directory, log } = await openLogIn(dir);
    await writeToLog(log, append(commands(1, 5, 1)));
    await rm(path.join(dir, 'log', 'LOCK'));
    expect(await startChild(program, 'open', dir).next()).toBe('open');
    expect(await rejection(writeToLog(log, append(commands(6, 9, 1))))).toBe('DATA_DIR_UNUSABLE');
    expect(await rejection(writeToLog(log, append(commands(6, 9, 1))))).toBe('DATA_DIR_UNUSABLE');
    await directory.close();
  });
});

describe('kill -9 in the middle of a write', () => {
  it('keeps every acknowledged write, and the next one completely or not at all', {
    tags: ['long'],
  }, async () => {
    const program = await buildChild(await temporaryDirectory());
    const dir = await temporaryDirectory();
    let model = EMPTY;
    let seq = 1;
    for (const acknowledgements of [1, 2, 40, 3, 17, 90, 5, 30]) {
      const child = startChild(program, 'write', dir, String(seq));
      expect(await child.next()).toBe('open');
      for (let i = 0; i < acknowledgements; i++) {
        expect(await child.next()).toBe(String(seq));
        model = apply(model, writeFor(model, await stepAt(seq), seq));
        seq += 1;
      }
      await child.kill();
      for (let said = await child.next(); said !== null; said = await child.next()) {
        expect(said).toBe(String(seq));
        model = apply(model, writeFor(model, await stepAt(seq), seq));
        seq += 1;
      }
      const { directory, log } = await openLogIn(dir);
      const found = await modelOf(log);
      await directory.close();
      const further = apply(model, writeFor(model, await stepAt(seq), seq));
      if (JSON.stringify(found) !== JSON.stringify(model)) {
        expect(found).toEqual(further);
        model = further;
        seq += 1;
      }
    }
  });
});
