import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

import { readNextSettings } from '../../../src/cli/commands/start/next-settings.ts';

test('the next-start check rereads a configuration file, but not a pipe', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-next-settings-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const file = { path: path.join(dir, 'node.json'), content: { zone: 'old' } };
  const input = { flags: { standalone: true, data: '/data' }, file };
  await writeFile(file.path, '{ "zone": "new" }');

  expect(await readNextSettings(input, file.path)).toMatchObject({ zone: 'new' });
  expect(await readNextSettings(input, '-')).toMatchObject({ zone: 'old' });
  expect(await readNextSettings(input, '/dev/fd/63')).toMatchObject({ zone: 'old' });
});
