import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { RulesFile } from '../../../../src/server/access/rules-file.ts';
import { ManualClock } from '../../transport/manual-clock.ts';
import { until } from '../../transport/test-node.ts';

const SILENT = { error: () => {}, warn: () => {}, info: () => {}, debug: () => {} };

async function fileWith(text: string): Promise<string> {
  const folder = await mkdtemp(path.join(tmpdir(), 'quorate-rules-'));
  onTestFinished(async () => await rm(folder, { recursive: true }));
  const file = path.join(folder, 'access-rules');
  await writeFile(file, text, { mode: 0o600 });
  return file;
}

test('an invalid or missing file is refused at the start', async () => {
  const file = await fileWith('cert:app everything\n');
  await expect(RulesFile.open(file, SILENT)).rejects.toMatchObject({ code: 'CONFIG_INVALID' });
  const missing = RulesFile.open(`${file}.missing`, SILENT);
  await expect(missing).rejects.toMatchObject({ code: 'RESOURCE_UNAVAILABLE' });
});

test('the last rules stay in force when their file is deleted, and the reason is reported', async () => {
  const file = await fileWith('cert:app read a');
  const source = await RulesFile.open(file, SILENT);
  const { rules } = source;
  const clock = new ManualClock();
  source.watch(clock, () => {});
  await rm(file);
  clock.advance(1_000);
  await until('the file is read', () => source.fault !== null);
  source.stop();
  expect(source.fault).toContain(file);
  expect(source.rules).toBe(rules);
});
