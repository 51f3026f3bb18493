/**
 * @module-tag long
 * @module-tag postgres
 */
import { existsSync } from 'node:fs';
import { chmod, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

import { RunningCommand } from '../process/cli/cli-process.ts';
import { waitFor } from '../support/harness/wait-for.ts';

const EXAMPLE = fileURLToPath(new URL('../../examples/postgres-failover/main.ts', import.meta.url));

/** A directory for temporary files that PostgreSQL's user can reach, too. */
async function ownTemporaryDirectory(): Promise<string> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-test-'));
  await chmod(dir, 0o755);
  return dir;
}

test('a standby of PostgreSQL takes over with every committed row, and the example cleans up', async () => {
  const dir = await ownTemporaryDirectory();
  await using example = new RunningCommand([], { TMPDIR: dir }, EXAMPLE);
  const { code, out } = await example.ended;
  expect(out).toMatch(/pg\d becomes the primary\n.* the next row is committed\n/u);
  expect(out).toMatch(/\nRTO \d+\.\d s.*\nRPO 0 of \d+ committed rows lost\n$/u);
  expect(code).toBe(0);
  expect(await readdir(dir)).toEqual([]);
  await rm(dir, { recursive: true });
});

test('the example also cleans up when it is interrupted', async () => {
  const dir = await ownTemporaryDirectory();
  await using example = new RunningCommand([], { TMPDIR: dir }, EXAMPLE);
  await waitFor('PostgreSQL creates its files', async () => {
    const [postgres = ''] = (await readdir(dir)).filter((name) => name.startsWith('quorate-postgres-'));
    const servers = ['pg1', 'pg2', 'pg3'].map((name) => path.join(dir, postgres, name));
    return servers.some((server) => existsSync(server)) ? true : undefined;
  });
  example.signal('SIGINT');
  expect((await example.ended).code).toBe(1);
  await waitFor('an empty directory', async () => ((await readdir(dir)).length === 0 ? true : undefined));
  await rm(dir, { recursive: true });
});
