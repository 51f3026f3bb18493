/** @module-tag long */
import path from 'node:path';
import { expect, test } from 'vitest';

import type { Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { toSequentialKey, waitQueuePrefix } from '../../../src/wire/keys/wait-queue-keys.ts';
import { type Cluster, planCluster, startCluster } from '../../support/cluster.ts';
import { WireClient } from '../../support/wire-client.ts';
import { quorate } from './cli-process.ts';

const LOCK = 'nightly';
const WAIT_QUEUE = waitQueuePrefix('lock', LOCK);

const fenced = (current: number) => ({ code: 'FENCED', details: { current } });

test('a backup keeps all fences, and no token of the old cluster is valid in the new one', async () => {
  await using old = await startCluster({ nodes: 1 });
  const db = await old.connect();
  await db.fences.set('jobs/', { lock: LOCK });
  const before = await putSequentialKey(old);
  await db.put('jobs/state', 'before', { fence: { lock: LOCK, token: before } });
  const file = path.join(old.backend.dir, 'saved');
  expect(await quorate(['snapshot', 'save', file, '--endpoints', old.endpoints])).toMatchObject({ code: 0 });
  // The old cluster continues, and grants a token that is not in the backup.
  const later = await putSequentialKey(old);
  await leave(old, before);
  await db.put('jobs/state', 'later', { fence: { lock: LOCK, token: later } });

  const dataDir = path.join(old.backend.dir, 'restored', 'n1');
  await using fresh = await planCluster({ nodes: 1, dataDirs: [dataDir] });
  const { name, peers } = fresh.backend;
  const output = path.dirname(dataDir);
  const restored = await quorate([
    'snapshot',
    'restore',
    file,
    '--peers',
    peers,
    '--cluster',
    name,
    '--dir',
    output,
  ]);
  expect(restored, restored.err).toMatchObject({ code: 0 });
  await fresh.startAll();
  const other = await fresh.connect();

  const write = (token: number) => other.put('jobs/state', 'new', { fence: { lock: LOCK, token } });
  await expect(other.put('jobs/state', 'no token')).rejects.toMatchObject(fenced(0));
  await expect(other.delete({ prefix: 'jobs/' })).rejects.toMatchObject(fenced(0));
  await expect(write(later)).rejects.toMatchObject(fenced(0));
  const next = await putSequentialKey(fresh);
  expect(next, 'above whatever the old cluster can have granted').toBeGreaterThan(later);
  await expect(write(before)).rejects.toMatchObject(fenced(0));
  await leave(fresh, before);
  await expect(write(before)).rejects.toMatchObject(fenced(next));
  expect(await other.verify({ lock: LOCK, token: before })).toEqual({ holds: false, current: next });
  await write(next);
});

/** Creates a sequential key and returns its token. */
async function putSequentialKey(cluster: Cluster): Promise<number> {
  const plain = { conditions: [], returnPrevious: false, sequential: true } as const;
  return await written(cluster, { type: 'put', key: WAIT_QUEUE, value: new Uint8Array(0), ...plain });
}

async function leave(cluster: Cluster, token: number): Promise<void> {
  const target = { start: toSequentialKey(WAIT_QUEUE, token), end: null };
  await written(cluster, { type: 'delete', target, conditions: [], returnPrevious: false });
}

async function written(cluster: Cluster, operation: Operation): Promise<number> {
  const client = await WireClient.open(cluster.nodes[0] ?? expect.unreachable());
  const { response } = await client.write(operation);
  client.close();
  expect(response.type).toBe(operation.type);
  return response.revision;
}
