/**
 * Tests the audit trail's file on a disk that fills up.
 * @module-tag long
 * @module-tag mount
 */
import { mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';

import { systemClock } from '../../../src/base/system-clock.ts';
import { AuditFile } from '../../../src/server/access/audit/audit-file.ts';
import { Leftovers } from '../../support/harness/leftovers.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { SmallDisk } from '../../support/small-disk.ts';

const RECORDS = 1_000;
/** Room for some of the records and a part of the next one. */
const ROOM_BYTES = 64 * 1_024;

test('a line that a full disk has truncated is written again, and no record is missing', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-audit-'));
  const leftovers = new Leftovers();
  leftovers.addDirectory(dir);
  try {
    const disks = await SmallDisk.mountAll(['audit'], dir);
    if (typeof disks === 'string') throw new Error(disks);
    const disk = disks.get('audit') ?? expect.unreachable('it was made');
    const logs: string[] = [];
    const note = (_data: object, message: string): void => void logs.push(message);
    const log = { error: note, warn: note, info: note, debug: note };
    const file = path.join(disk.path, 'audit.log');
    const trail = await AuditFile.open(file, { clock: systemClock, log, wallNow: () => 0, node: 'n1' });
    await disk.leaveFree(ROOM_BYTES);
    for (let place = 0; place < RECORDS; place += 1) trail.write({ place, text: 'x'.repeat(100) });
    await waitFor('the disk is full', () => (logs.join().includes('ENOSPC') ? true : undefined));
    const cut = (await readFile(file, 'utf8')).split('\n').at(-1) ?? '';
    expect(cut).not.toBe('');
    await disk.free();
    await waitFor('it is written again', () => (logs.join().includes('writes resumed') ? true : undefined));
    await trail.stop();
    const lines = (await readFile(file, 'utf8')).trimEnd().split('\n');
    const whole = lines.filter((line) => line !== cut).map((line): unknown => JSON.parse(line));
    expect(whole).toMatchObject(Array.from({ length: RECORDS }, (_, place) => ({ place })));
    expect(trail.dropped).toBe(0);
  } finally {
    await leftovers.close();
  }
});
