/** `node disk.mjs ACTION DATA_DIRECTORY [NUMBER]` changes the volume of a host for ../disk.ts. */
import { execFileSync } from 'node:child_process';
import { open, readdir, rm, statfs } from 'node:fs/promises';
import path from 'node:path';
import { text } from 'node:stream/consumers';

import { discardUnsynced } from '../../../support/faults/unsynced.mjs';

/** The value of `statfs` for tmpfs on Linux. */
const TMPFS = 0x01_02_19_94;
/** The node can write this much while most of the disk is being filled. */
const REST_BYTES = 8 * 1024 * 1024;
const CHUNK = Buffer.alloc(1024 * 1024);

const [action, data = '', number] = process.argv.slice(2);
const filler = path.join(data, '../filler');

switch (action) {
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
    await discardUnsynced(data, new Map(JSON.parse(await text(process.stdin))));
    break;
  case undefined:
  default:
    throw new Error(`no action ${action}`);
}

/** @param {number} leavingBytes */
async function fill(leavingBytes) {
  // An ordinary volume shares the disk of the engine's machine.
  if ((await statfs(data)).type !== TMPFS) throw new Error('only a cluster with `ownDisks` can fill a disk');
  const excessBytes = async () => {
    const { bavail, bsize } = await statfs(data);
    return bavail * bsize - leavingBytes;
  };
  // Writing all of it takes seconds on a busy machine, which a scenario would count as the cluster's time.
  const mostBytes = (await excessBytes()) - REST_BYTES;
  if (mostBytes > 0) execFileSync('fallocate', ['--length', String(mostBytes), filler]);
  const file = await open(filler, 'a');
  try {
    for (let left = await excessBytes(); left > 0; left = await excessBytes()) {
      await file.write(CHUNK, 0, Math.min(CHUNK.length, left));
    }
  } catch (error) {
    // The node can take the last blocks first.
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error;
  } finally {
    await file.close();
  }
}
