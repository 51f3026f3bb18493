/** LevelDB's write-ahead log (WAL) ends with preallocated zeros, so its size does not say where its records are. */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { readLogFile } from '../../src/storage/level-files/log-file.ts';
import { walFiles } from '../../src/storage/level-files/read-database.ts';

/** Returns the size of a file of a data directory, without the preallocated zeros if it is a WAL. */
export function usedBytes(file: string, content: Uint8Array): number {
  return file.endsWith('.log') ? content.findLastIndex((byte) => byte !== 0) + 1 : content.length;
}

/** Returns the path of the newest WAL in LevelDB's directory. */
export async function newestWal(log: string): Promise<string> {
  return path.join(log, walFiles(await readdir(log)).at(-1) ?? 'none');
}

/** Returns the offsets of the intact records. */
export function recordsOf(wal: Uint8Array): readonly { readonly offset: number; readonly end: number }[] {
  return [...readLogFile(wal)].filter((item) => item.kind === 'record');
}

/** Replaces the last bytes of the last record with zeros, as a crash during its write would. */
export async function tearLastRecord(log: string): Promise<void> {
  const file = await newestWal(log);
  const wal = await readFile(file);
  await writeFile(file, wal.fill(0, usedBytes(file, wal) - 20));
}
