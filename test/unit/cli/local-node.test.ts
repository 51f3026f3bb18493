import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

import { localNodeHint } from '../../../src/cli/cluster/local-node.ts';

test('the hint for an installed node names its address and the required credentials', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-local-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const file = path.join(dir, 'node.json');
  const env = { QUORATE_CONFIG: file };
  expect(await localNodeHint(env)).toBeNull();

  const node = { id: 'n1', cluster: 'prod', data: dir, tls: dir, peers: { n1: '10.0.0.1:7401' } };
  await writeFile(file, JSON.stringify({ ...node, client: '0.0.0.0:7400', advertise: '10.0.0.1:7400' }));
  expect(await localNodeHint(env)).toMatch(/--endpoints 10\.0\.0\.1:7400 --tls DIR.*client certificate/u);

  await writeFile(file, JSON.stringify({ client: '0.0.0.0:2379' }));
  expect(await localNodeHint(env)).toMatch(/--endpoints 127\.0\.0\.1:2379$/u);

  await writeFile(file, '{');
  expect(await localNodeHint(env)).toContain(`the client address in ${file}`);
});
