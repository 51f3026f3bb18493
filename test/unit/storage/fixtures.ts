import { randomBytes } from 'node:crypto';
import { cp, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { onTestFinished } from 'vitest';

import { systemClock } from '../../../src/base/system-clock.ts';
import { type DataDirectory, type LogStore, openDataDirectory } from '../../../src/storage/index.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { MEMBERS } from './log-calls.ts';

/** An empty directory that is deleted after the test. */
export async function temporaryDirectory(): Promise<string> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-storage-'));
  onTestFinished(() => rm(dir, { recursive: true, force: true }));
  return dir;
}

const { schedule } = systemClock;

/** Opens the directory. It is closed at the end of the test at the latest. */
export async function openDirectory(dir: string, id = 'n1'): Promise<DataDirectory> {
  const directory = await openDataDirectory({ path: dir, nodeId: id, randomBytes, schedule });
  onTestFinished(() => directory.close());
  return directory;
}

export interface OpenedLog {
  readonly directory: DataDirectory;
  readonly log: LogStore;
}

export async function openLogIn(dir: string): Promise<OpenedLog> {
  const directory = await openDirectory(dir);
  return { directory, log: await directory.openLog(MEMBERS) };
}

function isNoLock(from: string): boolean {
  return path.basename(from) !== 'LOCK';
}

/** Copies the directory as a crash at this moment would leave it. LevelDB's lock file is not copied. */
export async function crashCopy(dir: string): Promise<string> {
  const names = await readdir(dir, { recursive: true });
  const copy = await temporaryDirectory();
  const copied = await cp(dir, copy, { recursive: true, filter: isNoLock }).then(
    () => true,
    (error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      return false;
    },
  );
  // LevelDB may compact its tables during the copy. A crash never leaves files from two different moments, so
  // copy again if the list of files has changed.
  const isOfOneMoment = copied && isDeepStrictEqual(await readdir(dir, { recursive: true }), names);
  return isOfOneMoment ? copy : await crashCopy(dir);
}

/**
 * Returns the error code with which `attempt` rejects, or `opened` if it resolves. Throws if the error is not
 * a QuorateError or has no hint.
 */
export async function rejection(attempt: Promise<unknown>): Promise<string> {
  try {
    await attempt;
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    if ((error.details.hint ?? '') === '') throw new Error('no hint', { cause: error });
    return error.code;
  }
  return 'opened';
}
