import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';

import type { Message } from '../../../../../src/raft/contract/message.ts';
import { readyStateOf } from '../../../../../src/server/status/readiness.ts';
import type { MemoryDisk } from '../../../storage/memory-disk.ts';
import { laggingFollower, tellUntil } from './lagging-follower.ts';
import { memberNamed } from './single-node.ts';
import { instantDisk } from './snapshot-nodes.ts';

test('a node that lagged far behind continues from the snapshot, and its clients are disconnected', async () => {
  const behind = await laggingFollower();
  const { node, leader } = behind;
  const before = node.runtime;
  behind.tell();
  await node.run(1);
  expect(before.isCatchingUp).toBe(true);
  await tellUntil(behind, () => node.current.serving !== null && node.current.serving !== before);
  expect(node.runtime.machine.digest()).toBe(leader.machine.digest());
  expect(node.runtime.raft.status()).toMatchObject({ base: { index: 20, term: 1 }, lastApplied: 20 });
  expect([node.interruptions, node.failures, node.runtime.isCatchingUp]).toEqual([1, [], false]);
});

test('a node has released its old state when it builds the fetched one', async () => {
  // A closure that waits for V8's optimizing compiler keeps its variables alive, which takes long on a busy
  // machine.
  setFlagsFromString('--no-turbofan');
  setFlagsFromString('--no-maglev');
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  const disk = instantDisk();
  const behind = await laggingFollower(disk);
  const { node } = behind;
  const old = new WeakRef(node.runtime.machine);
  const kept: boolean[] = [];
  const replace = disk.fileEngine.replace.bind(disk.fileEngine);
  disk.fileEngine.replace = (name, content) => {
    if (!name.endsWith('.manifest')) return replace(name, content);
    collect();
    kept.push(old.deref() !== undefined);
    return replace(name, content);
  };
  await tellUntil(behind, () => kept.length > 0);
  expect(kept).toEqual([false]);
});

// Guarantees: MEMBER-6
test('a fetched snapshot with a wrong digest leaves the node with its own snapshot, and is retried after a pause', async () => {
  const behind = await laggingFollower();
  const { node, leader } = behind;
  await tellUntil(behind, () => node.current.serving?.machine.appliedIndex === 20);
  const own = node.directory.snapshots.manifests;
  const digest = leader.machine.digest();
  leader.write(20);
  await node.until(() => leader.made.length === 2);
  Object.assign(leader.store.manifests[0] ?? {}, { digest: 'f'.repeat(32) });
  await tellUntil(behind, () => node.logMessages.some((line) => line.endsWith('next attempt in 5 s')));
  const failedAt = node.clock.now();
  await tellUntil(behind, () => node.clock.now() > failedAt + 1_000);
  expect(node.directory.snapshots.manifests).toEqual(own);
  expect(node.runtime.machine.digest()).toBe(digest);
  expect([node.interruptions, node.failures, node.losses]).toEqual([2, [], []]);
});

test('a node that has installed a snapshot is not ready before it knows the current commit index of the leader', async () => {
  const behind = await laggingFollower();
  const { node } = behind;
  const before = node.runtime;
  await tellUntil(behind, () => node.current.serving !== null && node.current.serving !== before);
  behind.tell();
  await node.run(1);
  expect(node.runtime.raft.status()).toMatchObject({
    leader: memberNamed('n2'),
    lastApplied: 20,
    commitIndex: 20,
  });
  expect(readyStateOf(node.runtime)).not.toBe('ready');
  const from = memberNamed('n2');
  const to = memberNamed('n1');
  const message = {
    type: 'append',
    from,
    to,
    term: 1,
    prevLog: { index: 20, term: 1 },
    entries: [],
  } as const;
  const said = {
    ...message,
    leaderCommit: 20,
    readSeq: 0,
    sentAt: node.clock.now(),
    clusterTimeMs: 0,
    quorumWriteLatencyMs: 0,
  };
  node.receive('n2', { type: 'raft', message: said });
  expect(readyStateOf(node.runtime)).toBe('ready');
});

test('if the disk has corrupted a snapshot, it is fetched again, and the node keeps its old state until then', async () => {
  const behind = await laggingFollower(corruptingDisk());
  const { node, leader } = behind;
  await tellUntil(behind, () => node.current.serving?.machine.digest() === leader.machine.digest());
  expect(node.failures).toEqual([]);
  expect(node.logMessages.filter((line) => line.endsWith('is corrupt'))).toHaveLength(1);
  expect(node.interruptions).toBe(2);
});

test('a node whose log conflicts with a fetched snapshot uses the snapshot only once it has discarded that log', async () => {
  const behind = await laggingFollower(corruptingDisk());
  const { node } = behind;
  const from = memberNamed('n2');
  const to = memberNamed('n1');
  const say = (message: Message): void => node.receive('n2', { type: 'raft', message });
  const head = { from, to, readSeq: 0, sentAt: 0 };
  const entries = Array.from(
    { length: 25 },
    (_, i) => ({ kind: 'noop', index: i + 1, term: 2, termId: 0 }) as const,
  );
  say({
    type: 'append',
    quorumWriteLatencyMs: 0,
    ...head,
    term: 2,
    prevLog: { index: 0, term: 0 },
    entries,
    leaderCommit: 0,
    clusterTimeMs: 0,
  });
  const before = node.runtime;
  const tell = (): void => {
    behind.tell();
    say({ type: 'installSnapshot', ...head, term: 3, base: { index: 20, term: 1 } });
  };
  await tellUntil(
    { ...behind, tell },
    () => node.current.serving !== null && node.current.serving !== before,
  );
  expect(node.runtime.raft.status()).toMatchObject({
    last: { index: 25, term: 2 },
    commitIndex: 0,
    lastApplied: 0,
  });
  await tellUntil({ ...behind, tell }, () => node.current.serving?.machine.appliedIndex === 20);
  expect(node.runtime.raft.status()).toMatchObject({
    base: { index: 20, term: 1 },
    last: { index: 20, term: 1 },
  });
});

/** A disk that corrupts the first snapshot. */
function corruptingDisk(): MemoryDisk {
  const disk = instantDisk();
  const { fileEngine } = disk;
  const replace = fileEngine.replace.bind(fileEngine);
  let corruptions = 1;
  fileEngine.replace = async (name, content) => {
    await replace(name, content);
    if (!name.endsWith('.manifest') || corruptions === 0) return;
    corruptions -= 1;
    disk.overwriteNow(name.replace('.manifest', ''), 9, Uint8Array.of(0xff));
  };
  return disk;
}

test('a node that continues from a snapshot deletes the one before it', async () => {
  const disk = instantDisk();
  const behind = await laggingFollower(disk);
  const { node, leader } = behind;
  await tellUntil(behind, () => node.current.serving?.machine.appliedIndex === 20);
  leader.write(20);
  await tellUntil(behind, () => node.current.serving?.machine.appliedIndex === 40);
  await node.run(1);
  const files = [...disk.files.keys()].filter((name) => name.startsWith('snapshots/'));
  expect(files.map((name) => name.slice(0, 13))).toEqual(['snapshots/40-', 'snapshots/40-']);
});

test('a node that finds its log corrupt while installing a snapshot reports data loss and does not crash', async () => {
  const disk = instantDisk();
  const behind = await laggingFollower(disk);
  const { node } = behind;
  const replace = disk.fileEngine.replace.bind(disk.fileEngine);
  disk.fileEngine.replace = (name, content) => {
    if (name.endsWith('.manifest')) for (const { value } of disk.records.values()) value.fill(0xff);
    return replace(name, content);
  };
  await tellUntil(behind, () => node.losses.length > 0);
  expect([node.failures, node.losses]).toEqual([[], [expect.objectContaining({ code: 'CORRUPT' })]]);
});
