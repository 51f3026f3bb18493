import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const REAPER = fileURLToPath(new URL('../../support/harness/reaper.ts', import.meta.url));

test('the reaper terminates the processes of a registered directory, also those that were not registered', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-reaper-'));
  const reaper = spawn(process.execPath, [REAPER], { stdio: ['pipe', 'inherit', 'inherit'] });
  const node = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1_000)', '--', dir]);
  await once(node, 'spawn');
  const ended = once(node, 'exit');
  reaper.stdin.end(`directory ${dir}\n`);
  await once(reaper, 'exit');
  expect(await ended).toEqual([null, 'SIGKILL']);
  expect(existsSync(dir)).toBe(false);
});
