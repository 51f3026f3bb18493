import { fdatasync, fsync } from 'node:fs';
import { type FileHandle, open as openHandle } from 'node:fs/promises';
import { promisify } from 'node:util';

/**
 * Opens a file, in place of `open` of node:fs/promises. Yarn's Plug'n'Play replaces that function, and its
 * handles can be neither synced nor disposed of. The syncs here use the file descriptor, so they work with
 * both kinds of handle.
 */
export async function open(file: string, flags: string | number = 'r', mode?: number): Promise<FileHandle> {
  const handle = await openHandle(file, flags, mode);
  return Object.assign(handle, {
    sync: () => promisify(fsync)(handle.fd),
    datasync: () => promisify(fdatasync)(handle.fd),
    [Symbol.asyncDispose]: () => handle.close(),
  });
}
