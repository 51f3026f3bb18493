import { mkdtemp, open, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';
import { downloadSnapshot } from '../../../src/cli/snapshot/download.ts';

test('a snapshot download succeeds although the node takes longer than --timeout to begin its response', async () => {
  const folder = await mkdtemp(path.join(tmpdir(), 'quorate-download-'));
  const file = path.join(folder, 'saved');
  const server = createServer((_request, response) => void setTimeout(() => response.end('all'), 500));
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  const address = server.address();
  if (address === null || typeof address === 'string') expect.unreachable('it listens on a port');
  await using target = await open(file, 'w');
  const options = { connection: { endpoints: '' }, timeoutMs: 50, interrupt: new AbortController().signal };
  await downloadSnapshot(`127.0.0.1:${address.port}`, target, options);
  expect(await readFile(file, 'utf8')).toBe('all');
  server.close();
  await rm(folder, { recursive: true });
});
