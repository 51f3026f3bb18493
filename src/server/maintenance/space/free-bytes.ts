import { statfs } from 'node:fs';
import path from 'node:path';

/**
 * Reports the disk space that this user can use in a folder, or null if it is unknown. If the folder does not exist
 * yet, its parent is used.
 */
export function freeDiskBytes(folder: string, done: (bytes: number | null) => void): void {
  statfs(folder, (error, disk) => {
    const parent = path.dirname(folder);
    if (error === null) {
      // Some network and user-space file systems report 0 for everything.
      done(disk.blocks === 0 ? null : disk.bavail * disk.bsize);
    } else if (error.code === 'ENOENT' && parent !== folder) {
      freeDiskBytes(parent, done);
    } else {
      done(null);
    }
  });
}
