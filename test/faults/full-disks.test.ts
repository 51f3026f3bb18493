/**
 * Another process fills the disk faster than the node's reserve can react, and then the power fails.
 * @module-tag power-cuts
 * @module-tag long
 */
import { randomBytes } from 'node:crypto';
import { rm, statfs } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';

import type { Entry } from '../../src/raft/contract/entry.ts';
import { attempt, run } from '../support/engine/command.ts';
import { openLogIn } from '../unit/storage/fixtures.ts';
import { append, readWholeLog, writeToLog } from '../unit/storage/log-calls.ts';
import { MachineRoom } from './powercuts/disks.ts';

const KIB = 1_024;
/** Less and more than the zeros that the write-ahead log needs, and enough for LevelDB to start another log. */
const FREE_BYTES = [0, 64 * KIB, 200 * KIB, 1_000 * KIB, 5_000 * KIB];

/** Allocates all space, including the part that only root may use, and then frees `freeBytes`. */
async function fill(disk: string, freeBytes: number): Promise<void> {
  await run('fallocate', ['--length', `${freeBytes + 1}`, `${disk}/spare`]);
  const { bfree, bsize } = await statfs(disk);
  let offset = 0;
  for (let step = bfree * bsize; step >= bsize;) {
    const args = ['--offset', `${offset}`, '--length', `${step}`, `${disk}/filler`];
    if ((await attempt('fallocate', args)) === null) step = Math.floor(step / 2);
    else offset += step;
  }
  await rm(`${disk}/spare`);
  await run('sync', ['--file-system', disk]);
}

test.for(['ext4', 'xfs'] as const)(
  'on %s, a disk that fills up fails a write and loses no acknowledged one',
  { timeout: 600_000 },
  async (fileSystem) => {
    const room = await MachineRoom.open(fileSystem);
    onTestFinished(() => room.close());
    for (const freeBytes of FREE_BYTES) {
      const rack = await room.newRack(1);
      const disk = rack.disks[0]?.dir ?? expect.unreachable('the rack has a disk');
      const { directory, log } = await openLogIn(`${disk}/data`);
      const acknowledged: Entry[] = [];
      const writeOne = async (): Promise<void> => {
        const index = acknowledged.length + 1;
        const data = Uint8Array.from(randomBytes(index % 3 === 0 ? 20_000 : 450));
        const entry: Entry = { kind: 'command', index, term: 1, data };
        await writeToLog(log, append([entry]));
        acknowledged.push(entry);
      };
      await writeOne();
      await fill(disk, freeBytes);
      await expect(async () => {
        for (let writes = 0; writes < 20_000; writes += 1) await writeOne();
      }).rejects.toMatchObject({ code: 'IO_FAILED' });

      const afterCut = await room.afterPowerCut(rack);
      await directory.close();
      for (const each of [rack, afterCut]) {
        const dir = each.disks[0]?.dir;
        await rm(`${dir}/filler`);
        const reopened = await openLogIn(`${dir}/data`);
        expect(await readWholeLog(reopened.log, acknowledged.length)).toEqual(acknowledged);
        await reopened.directory.close();
        await room.discard(each);
      }
    }
  },
);
