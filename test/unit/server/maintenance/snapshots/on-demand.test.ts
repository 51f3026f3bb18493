import { expect, test } from 'vitest';

import { OnDemandSnapshots } from '../../../../../src/server/maintenance/snapshots/on-demand.ts';
import type { SnapshotManifest, SnapshotStore } from '../../../../../src/storage/index.ts';
import { idAt, metadataAt } from '../../../storage/snapshot-calls.ts';
import { SnapshotNodes } from './snapshot-nodes.ts';

const PRINCIPALS = ['user:backup', 'user:ci', 'address:10.0.0.1', 'address:10.0.0.2'] as const;

function manifestAt(index: number): SnapshotManifest {
  return { ...metadataAt({ index, term: 1 }), id: idAt(index), bytes: 1, chunks: [0] };
}

/** A store with one snapshot or none. */
function onDemand(manifests: readonly SnapshotManifest[] = []): OnDemandSnapshots {
  const store: Pick<SnapshotStore, 'manifests' | 'read'> = { manifests, read: () => Promise.resolve(null) };
  return new OnDemandSnapshots(store);
}

test('a backup gets the newest snapshot if it is recent enough, and otherwise waits for one that is', async () => {
  const some = onDemand([manifestAt(9)]);
  expect((await some.take(9, 'node')).manifest.id).toBe(idAt(9));
  expect(some.isAwaited).toBe(false);
  const taking = some.take(12, 'node');
  expect(some.isAwaited).toBe(true);
  // This snapshot was begun before the request.
  some.made(manifestAt(11));
  expect(some.isAwaited).toBe(true);
  some.made(manifestAt(14));
  expect((await taking).manifest.id).toBe(idAt(14));
  expect(some.isAwaited).toBe(false);
});

test('a snapshot is kept until its readers release it, and too many readers are rejected with OVERLOADED', async () => {
  const some = onDemand([manifestAt(9)]);
  const held = await Promise.all(PRINCIPALS.map((principal) => some.take(1, principal)));
  expect(new Set(some.inUse())).toEqual(new Set([idAt(9)]));
  await expect(some.take(5, 'address:10.0.0.3')).rejects.toMatchObject({ code: 'OVERLOADED' });
  for (const each of held) each.release();
  expect([...some.inUse()]).toEqual([]);
  expect((await some.take(5, 'node')).manifest.id).toBe(idAt(9));
});

test('one principal cannot prevent others from saving a snapshot', async () => {
  const some = onDemand([manifestAt(9)]);
  const [one, other] = PRINCIPALS;
  const held = await Promise.all([some.take(1, one), some.take(1, one)]);
  await expect(some.take(1, one)).rejects.toMatchObject({
    code: 'OVERLOADED',
    message: `${one} has reached the per-principal limit of 2 concurrent snapshot downloads`,
  });
  await some.take(1, other);
  held[0].release();
  await some.take(1, one);
});

test('a stopping node informs the principals that are waiting for a snapshot', async () => {
  const some = onDemand();
  const taking = some.take(5, 'node');
  some.halt();
  await expect(taking).rejects.toMatchObject({ code: 'SHUTTING_DOWN' });
  expect(some.isAwaited).toBe(false);
});

test('a snapshot that is being read stays on disk, but does not hold back log compaction', async () => {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1');
  const makeNext = async (): Promise<void> => {
    const made = node.made.length + 1;
    node.write(10);
    await nodes.until(() => node.made.length === made);
  };
  await makeNext();
  const held = await node.snapshots.take(node.machine.appliedIndex, 'node');
  for (let more = 0; more < 4; more += 1) await makeNext();
  expect(await held.read(0)).not.toBe(null);
  // As usual, the log begins at the older of the two newest snapshots.
  expect(node.compacted.at(-1)).toBe(node.made.at(-2)?.last.index);
  held.release();
});
