/** The files of the log's database, for reading them without LevelDB, and the message for their damage. */
import { LOG_FOLDER } from '../directory/folder.ts';
import type { FileEngine, OpenEngineOptions } from '../contract/interfaces.ts';
import { type DatabaseFiles, type FileFlaw, isHarmless } from '../level-files/read-database.ts';
import { corrupt } from '../contract/refusals.ts';

/** Gives access to the database files of the log. `names` lists all files in the log's folder. */
export function logFiles(names: readonly string[], files: Pick<FileEngine, 'read'>): DatabaseFiles {
  return { names, read: (name) => files.read(`${LOG_FOLDER}/${name}`) };
}

/** Throws CORRUPT for a flaw in the log's files, unless the flaw is harmless and `damaged` is there to report it to. */
export function refuseOrTell(folder: string, flaw: FileFlaw, damaged: OpenEngineOptions['damaged']): void {
  const where = `${LOG_FOLDER}/${flaw.file}, at byte ${flaw.offset}: ${flaw.what}`;
  if (damaged === undefined || !isHarmless(flaw))
    throw corrupt(`the log of ${folder} cannot be used: ${where}`);
  damaged(`${where}; Quorate still uses the file, because it does not read filters`);
}
