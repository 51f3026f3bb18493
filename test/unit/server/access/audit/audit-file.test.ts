import { chmod, mkdir, mkdtemp, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';

import { AuditFile, MAX_WAITING_BYTES } from '../../../../../src/server/access/audit/audit-file.ts';
import { waitFor } from '../../../../support/harness/wait-for.ts';
import { ManualClock } from '../../../transport/manual-clock.ts';

let dir = '';
let logs: string[] = [];
const clock = new ManualClock();

beforeEach(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'quorate-audit-'));
  logs = [];
});
afterEach(() => rm(dir, { recursive: true, force: true }));

function note(_data: object, message: string): void {
  logs.push(message);
}

function openAt(file: string): Promise<AuditFile> {
  const log = { error: note, warn: note, info: note, debug: note };
  return AuditFile.open(file, { clock, log, wallNow: () => 0, node: 'n1' });
}

async function recordsIn(file: string): Promise<readonly unknown[]> {
  const text = await readFile(file, 'utf8').catch(() => '');
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line): unknown => JSON.parse(line));
}

async function written(file: string, count: number): Promise<readonly unknown[]> {
  return await waitFor(`${count} records`, async () => {
    const records = await recordsIn(file);
    return records.length >= count ? records : undefined;
  });
}

// Guarantees: ENV-25
test('the audit file is continued after a rotation, and only its owner can read it', async () => {
  const file = path.join(dir, 'audit.log');
  const trail = await openAt(file);
  trail.write({ count: 1 });
  expect(await written(file, 1)).toEqual([{ time: '1970-01-01T00:00:00.000Z', node: 'n1', count: 1 }]);
  expect((await stat(file)).mode & 0o777).toBe(0o600);
  await rename(file, `${file}.1`);
  await writeFile(file, '');
  await chmod(file, 0o644);
  trail.write({ count: 2 });
  expect(await written(file, 1)).toMatchObject([{ count: 2 }]);
  expect((await stat(file)).mode & 0o777).toBe(0o600);
  expect(await recordsIn(`${file}.1`)).toHaveLength(1);
  await trail.stop();
  expect(clock.pending).toBe(0);
});

// Guarantees: ENV-26
test('while the file cannot be written, a limited number of records is kept and the others are counted', async () => {
  const place = path.join(dir, 'logs');
  const file = path.join(place, 'audit.log');
  await mkdir(place);
  const trail = await openAt(file);
  await rm(place, { recursive: true });
  const record = { text: 'x'.repeat(64 * 1_024) };
  const fit = Math.floor(MAX_WAITING_BYTES / (64 * 1_024 + 62));
  for (let count = 0; count < fit + 10; count += 1) trail.write(record);
  expect(trail.dropped).toBe(10);
  await waitFor('the failure is logged', () => (logs.length === 2 ? true : undefined));
  expect(logs[1]).toContain('write failed: ENOENT');
  await mkdir(place);
  clock.advance(1_000);
  const records = await written(file, fit + 1);
  expect(records.at(-1)).toMatchObject({ audit: 'dropped', count: 10 });
  expect(logs.slice(2)).toEqual(['audit log writes resumed', 'the audit log is missing records']);
  await trail.stop();
});

test('a principal that floods the audit log loses only its own writes, and the audit log names it', async () => {
  const file = path.join(dir, 'audit.log');
  const trail = await openAt(file);
  const keys = ['x'.repeat(8_000)];
  for (let count = 0; count < 2_000; count += 1) {
    trail.write({ audit: 'write', principal: 'user:flood', keys });
  }
  const { dropped } = trail;
  trail.write({ audit: 'admin', principal: 'user:flood', keys });
  trail.write({ audit: 'write', principal: 'user:other', keys });
  await trail.stop();
  expect((await recordsIn(file)).slice(-3)).toMatchObject([
    { audit: 'admin', principal: 'user:flood' },
    { audit: 'write', principal: 'user:other' },
    { audit: 'dropped', principal: 'user:flood', count: dropped },
  ]);
  expect(trail.adminWaitingBytes).toBe(0);
});

test('a line that was truncated by a crash does not merge with the next one', async () => {
  const file = path.join(dir, 'audit.log');
  await writeFile(file, '{"count":1}\n{"cou');
  const trail = await openAt(file);
  trail.write({ count: 3 });
  await trail.stop();
  const lines = (await readFile(file, 'utf8')).split('\n');
  expect(lines.slice(0, 2)).toEqual(['{"count":1}', '{"cou']);
  expect(JSON.parse(lines[2] ?? '')).toMatchObject({ count: 3 });
});

test('waiting records are written when the node stops', async () => {
  const file = path.join(dir, 'audit.log');
  const trail = await openAt(file);
  for (let count = 0; count < 100; count += 1) trail.write({ count });
  await trail.stop();
  expect(await recordsIn(file)).toHaveLength(100);
});

test.each([
  ['in a directory that does not exist', (place: string) => path.join(place, 'none', 'audit.log')],
  ['that is a device', () => '/dev/null'],
])('a file %s is rejected at the start', async (_case, fileIn) => {
  await expect(openAt(fileIn(dir))).rejects.toMatchObject({ code: 'RESOURCE_UNAVAILABLE' });
});
