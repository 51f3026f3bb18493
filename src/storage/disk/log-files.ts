/** Helpers for reading the log's LevelDB files directly, without LevelDB, and for reporting damage in those files. */
import { LOG_DIRECTORY } from '../directory/directory-inspection.ts';
import type { FileEngine, OpenEngineOptions } from '../contract/interfaces.ts';
import { type DatabaseFiles, type FileDamage, isBloomFilterDamage } from '../level-files/read-database.ts';
import { corruptError } from '../contract/errors.ts';

/** Gives access to the database files of the log. `names` lists all files in the log's directory. */
export function logDatabaseFiles(names: readonly string[], files: Pick<FileEngine, 'read'>): DatabaseFiles {
  return { names, read: (name) => files.read(`${LOG_DIRECTORY}/${name}`) };
}

/**
 * Reports damage in the log's LevelDB files. If the damage lost no data and the `onHarmlessDamage` callback is given,
 * passes a warning to the callback. Otherwise throws CORRUPT.
 */
export function throwOrWarnOnDamage(
  dir: string,
  damage: FileDamage,
  onHarmlessDamage: OpenEngineOptions['onHarmlessDamage'],
): void {
  const where = `${LOG_DIRECTORY}/${damage.file}, at byte ${damage.offset}: ${damage.what}`;
  if (onHarmlessDamage === undefined || !isBloomFilterDamage(damage))
    throw corruptError(`the log of ${dir} cannot be used: ${where}`);
  onHarmlessDamage(`${where}; Quorate still uses the file, because it does not read filters`);
}
