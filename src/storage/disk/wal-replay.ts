/**
 * Replays LevelDB's write-ahead log (WAL) into tables before the database is opened.
 *
 * LevelDB does that itself, but it ignores a failure to open or read the WAL and then deletes the file, and
 * `level` does not expose `paranoid_checks`. The watermark cannot prove that a replay was complete, because
 * it lags by a few writes. So LevelDB replays a copy, and the result is installed only if it contains every
 * write of the WAL:
 *
 *   1  stage    copy the WAL to a staging directory, and symlink the files that LevelDB only reads
 *   2  replay   open the staged database, and compare it with the WAL as `readWal` parses it
 *   3  install  move the new tables and the new MANIFEST to `log/`, and then replace CURRENT
 *
 * Replacing CURRENT is the atomic commit. After a crash or an error before it, `log/` is still the original
 * database.
 */
import { copyFile, mkdir, readdir, rename, rm, symlink } from 'node:fs/promises';
import path from 'node:path';

import { ioError } from '../contract/errors.ts';
import type { OpenEngineOptions } from '../contract/interfaces.ts';
import type { Wal } from '../level-files/read-database.ts';
import { isUnsupported, syncDirectory } from './file-engine.ts';
import { openLevelEngine } from './level-engine.ts';

const DATABASE_FILE = /^(?:\d+\.(?:ldb|log)|MANIFEST-\d+)$/u;

interface ReplayOptions extends Pick<OpenEngineOptions, 'verifyReplay'> {
  /** The directory of the database. The caller must hold its lock. */
  readonly log: string;
  /** A path on the same file system. The caller removes it afterward. */
  readonly staging: string;
}

export async function replayWal(wal: Wal, { log, staging, verifyReplay }: ReplayOptions): Promise<void> {
  await rm(staging, { recursive: true, force: true });
  await mkdir(staging);
  // A link would be unsafe: if LevelDB misses a WAL file in its listing, it may reuse the name and truncate
  // the file.
  for (const name of wal.files) await copyFile(path.join(log, name), path.join(staging, name));
  for (const name of wal.baseFiles) await linkOrCopy(path.join(log, name), path.join(staging, name));

  const engine = await openLevelEngine(staging, { createIfMissing: false });
  try {
    if (!(await engine.contains(wal.changes))) {
      const cause = new Error(`LevelDB failed to read ${wal.files.join(' or ')}; the log is unchanged`);
      throw ioError(`the database ${log} cannot be opened`, cause);
    }
    await verifyReplay?.(engine, wal);
  } finally {
    await engine.close();
  }

  const staged = new Set([...wal.files, ...wal.baseFiles]);
  const created = (await readdir(staging)).filter((name) => DATABASE_FILE.test(name) && !staged.has(name));
  await moveDurably(created, staging, log);
  await moveDurably(['CURRENT'], staging, log);
}

async function linkOrCopy(from: string, to: string): Promise<void> {
  try {
    await symlink(from, to);
  } catch (error) {
    if (!isUnsupported(error)) throw error;
    await copyFile(from, to);
  }
}

async function moveDurably(names: readonly string[], from: string, to: string): Promise<void> {
  for (const name of names) {
    await rename(path.join(from, name), path.join(to, name)).catch((cause: Error) => {
      throw ioError(`the database ${to} cannot be opened`, cause);
    });
  }
  await syncDirectory(to);
}
