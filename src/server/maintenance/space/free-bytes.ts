import { statfs } from 'node:fs';
import path from 'node:path';

/**
 * Reports the disk space that this user can use in a directory, or null if it is unknown. If the directory
 * does not exist yet, its parent is used.
 */
export function freeDiskBytes(dir: string, done: (bytes: number | null) => void): void {
  statfs(dir, (error, disk) => {
    const parent = path.dirname(dir);
    if (error === null) {
      // Some network and user-space file systems report 0 for everything.
      done(disk.blocks === 0 ? null : disk.bavail * disk.bsize);
    } else if (error.code === 'ENOENT' && parent !== dir) {
      freeDiskBytes(parent, done);
    } else {
      done(null);
    }
  });
}
