/** `node disk.mjs ACTION DATA_DIRECTORY [NUMBER]` changes the volume of a host for ../disk.ts. */
import { chown, mkdir, open, readdir, rm, statfs } from 'node:fs/promises';
import path from 'node:path';
import { text } from 'node:stream/consumers';

import { forgetUnsynced } from '../../../support/faults/unsynced.mjs';

/** The value of `statfs` for tmpfs on Linux. */
const TMPFS = 0x01_02_19_94;
const CHUNK = Buffer.alloc(1024 * 1024);

const [action, data = '', number] = process.argv.slice(2);
const filler = path.join(data, '../filler');

switch (action) {
  case 'prepare':
    await mkdir(data, { mode: 0o700 });
    await chown(data, Number(number), Number(number));
    break;
  case 'wipe':
    for (const name of await readdir(data)) await rm(path.join(data, name), { recursive: true });
    break;
  case 'fill':
    await fill(Number(number));
    break;
  case 'free':
    await rm(filler, { force: true });
    break;
  case 'forget-unsynced':
    await forgetUnsynced(data, new Map(JSON.parse(await text(process.stdin))));
    break;
  case undefined:
  default:
    throw new Error(`no action ${action}`);
}

/** @param {number} leavingBytes */
async function fill(leavingBytes) {
  // An ordinary volume shares the disk of the engine's machine.
  if ((await statfs(data)).type !== TMPFS) throw new Error('only a cluster with `ownDisks` can fill a disk');
  const file = await open(filler, 'a');
  try {
    for (;;) {
      const { bavail, bsize } = await statfs(data);
      const excessBytes = bavail * bsize - leavingBytes;
      if (excessBytes <= 0) return;
      await file.write(CHUNK, 0, Math.min(CHUNK.length, excessBytes));
    }
  } catch (error) {
    // The node can take the last blocks first.
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error;
  } finally {
    await file.close();
  }
}
