import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';

import { createStateMachine } from '../../../../src/kv/index.ts';
import { loadBackupState } from '../../../../src/restore/backups/new-cluster.ts';
import { openOfflineDirectory } from '../../../../src/restore/inspection/offline-directory.ts';
import { offlineStateOptions, WITHOUT_VALUES } from '../../../../src/restore/inspection/offline-state.ts';
import { replayDirectory } from '../../../../src/restore/inspection/replay.ts';
import { salvageState } from '../../../../src/restore/inspection/salvage.ts';
import { put, Store } from '../../kv/store.ts';
import { openDirectory, temporaryDirectory } from '../../storage/fixtures.ts';
import { append, MEMBERS, writeToLog } from '../../storage/log-calls.ts';
import { backupOf } from '../backups/backup-files.ts';
import { genesisWith, putOf } from './survivor.ts';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

const MIB = 1024 * 1024;
const VALUES = 24;
const MAX_BYTES = 16 * MIB;
const BATCH = 8;
const OPERATIONS = Array.from({ length: VALUES }, (_, place) => put(`key ${place}`, '.'.repeat(MIB)));

async function directoryWithAll(): Promise<string> {
  const dir = await temporaryDirectory();
  const directory = await openDirectory(dir);
  await directory.saveGenesis(genesisWith(directory.identity.incarnation));
  const log = await directory.openLog(MEMBERS);
  for (let from = 0; from < VALUES; from += BATCH) {
    const batch = OPERATIONS.slice(from, from + BATCH);
    await writeToLog(log, append(batch.map((operation, place) => putOf(from + place + 1, operation))));
  }
  await directory.close();
  return dir;
}

function bufferBytes(): number {
  // Collect the garbage of the first pass before measuring the second one.
  collectGarbage();
  collectGarbage();
  return process.memoryUsage().arrayBuffers;
}

test('an inspection keeps only the keys of a log and a part of a state in memory', {
  tags: ['long'],
}, async () => {
  const dir = await directoryWithAll();
  await using place = await openOfflineDirectory(dir);
  const before = bufferBytes();
  const engine = await place.openCorruptLog();
  expect(bufferBytes() - before).toBeLessThan(MAX_BYTES);
  expect((await engine.keys(Uint8Array.of(), Uint8Array.of(255), VALUES)).length).toBeGreaterThan(1);
  const { machine } = await replayDirectory(place, true);
  const copy = await salvageState(
    place,
    offlineStateOptions(await temporaryDirectory()),
    new AbortController().signal,
  );
  for (const { values, keyCount } of [machine, copy.machine]) {
    expect(keyCount).toBe(VALUES);
    expect(values.memoryBytes).toBeLessThan(MAX_BYTES);
  }
});

test('checking a backup file does not keep all its values in memory', async () => {
  const store = new Store(createStateMachine());
  store.run(...OPERATIONS);
  const backup = path.join(await temporaryDirectory(), 'saved');
  await writeFile(backup, await backupOf(store.machine));
  const { machine } = await loadBackupState(backup, WITHOUT_VALUES);
  expect(machine.keyCount).toBe(VALUES);
  expect(machine.values.memoryBytes).toBeLessThan(MAX_BYTES);
});
