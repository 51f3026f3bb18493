import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { expect, onTestFinished, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { startTestCluster } from '../../../src/testing/index.ts';

const CHANNEL = 'quorate.node.request';

test('a node reports writes, reads and failed writes on its diagnostics channel', async () => {
  const reports: unknown[] = [];
  const listen = (report: unknown): void => void reports.push(report);
  subscribe(CHANNEL, listen);
  onTestFinished(() => void unsubscribe(CHANNEL, listen));
  await using cluster = await startTestCluster({ nodes: 1 });
  await using db = await connect(cluster.url, { timeoutMs: 30_000 });

  await db.put('key', 'value');
  await db.get('key');
  await expect(db.put('key', 'other', { ifAbsent: true })).rejects.toMatchObject({ code: 'CONFLICT' });

  expect(reports).toContainEqual({ kind: 'write', ms: expect.any(Number) });
  expect(reports).toContainEqual({ kind: 'read', ms: expect.any(Number) });
  expect(reports).toContainEqual({ code: 'CONFLICT' });
});
