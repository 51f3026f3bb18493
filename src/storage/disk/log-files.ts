/**
 * Helpers for reading the log's LevelDB files directly, without LevelDB, and for reporting corruption in
 * those files.
 */

import { corruptError } from '../contract/errors.ts';
import type { FileEngine, OpenEngineOptions } from '../contract/interfaces.ts';
import { LOG_DIRECTORY } from '../directory/directory-inspection.ts';
import {
  type DatabaseFiles,
  type FileCorruption,
  isBloomFilterCorruption,
} from '../level-files/read-database.ts';

/** Gives access to the database files of the log. `names` lists all files in the log's directory. */
export function logDatabaseFiles(names: readonly string[], files: Pick<FileEngine, 'read'>): DatabaseFiles {
  return { names, read: (name) => files.read(`${LOG_DIRECTORY}/${name}`) };
}

/**
 * Reports corruption in the log's LevelDB files. If the corruption lost no data and the
 * `onHarmlessCorruption` callback is given, passes a warning to the callback. Otherwise throws CORRUPT.
 */
export function throwOrWarnOnCorruption(
  dir: string,
  corruption: FileCorruption,
  onHarmlessCorruption: OpenEngineOptions['onHarmlessCorruption'],
): void {
  const where = `${LOG_DIRECTORY}/${corruption.file}, at byte ${corruption.offset}: ${corruption.what}`;
  if (onHarmlessCorruption === undefined || !isBloomFilterCorruption(corruption)) {
    throw corruptError(`the log in ${dir} cannot be used: ${where}`);
  }
  onHarmlessCorruption(`${where}; ignored, because filter blocks are not used`);
}
