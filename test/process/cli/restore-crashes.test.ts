/**
 * @module-tag long
 * @module-tag cc
 */
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';

import { createStateMachine } from '../../../src/kv/index.ts';
import {
  checkNodeCanStart,
  openOfflineDirectory,
} from '../../../src/restore/inspection/offline-directory.ts';
import { Machine } from '../../support/faults/machine.ts';
import { buildMachineFaults } from '../../support/faults/machine-faults.ts';
import { put, Store } from '../../unit/kv/store.ts';
import { backupOf } from '../../unit/restore/backups/backup-files.ts';
import { quorate } from './cli-process.ts';

const MEMBERS = ['n1', 'n2', 'n3'];
const PEERS = MEMBERS.map((id, place) => `${id}=127.0.0.1:${9_000 + place}`).join(',');
/** Kills the restore at this sync, and then at further ones with this interval. */
const FIRST = 1;
const STEP = 17;

test('a restore that is killed at any sync leaves complete directories or none, and can be repeated', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-restore-'));
  try {
    const faults = buildMachineFaults(dir);
    if ('why' in faults) throw new Error(faults.why);
    const backup = path.join(dir, 'saved');
    const store = new Store(createStateMachine());
    for (const key of ['a', 'b']) store.run(put(key, key.repeat(1_000)));
    await writeFile(backup, await backupOf(store.machine));
    let killed = 0;
    for (let nth = FIRST; ; nth += STEP) {
      const output = path.join(dir, `at-${nth}`);
      const machine = new Machine(faults.library, dir, `restore-${nth}`);
      machine.setCrash(nth, 'before');
      const args = ['snapshot', 'restore', backup, '--peers', PEERS, '--cluster', 'new', '--dir', output];
      const { code, signal } = await quorate(args, { env: machine.env });
      const there = (await readdir(output).catch(() => [])).filter((name) => MEMBERS.includes(name));
      for (const id of there) {
        await using place = await openOfflineDirectory(path.join(output, id));
        expect(await checkNodeCanStart(place), `${id}, killed at sync ${nth}`).toEqual({ verdict: 'intact' });
      }
      if (signal === null) {
        expect([code, there]).toEqual([0, MEMBERS]);
        break;
      }
      killed += 1;
      expect((await quorate(args)).code).toBe(there.length === 0 ? 0 : 1);
    }
    expect(killed).toBeGreaterThan(2);
  } finally {
    await rm(dir, { recursive: true });
  }
});
