import { describe, expect, test } from 'vitest';

import type { Entry } from '../../../../src/raft/contract/entry.ts';
import { applyRules } from '../../../support/access-rules.ts';
import { put } from '../../kv/store.ts';
import type { MemoryDisk } from '../../storage/memory-disk.ts';
import { commandEntry, heartbeat } from '../loop/loop-fixture.ts';
import { memberNamed, SingleNode } from '../maintenance/snapshots/single-node.ts';
import { instantDisk } from '../maintenance/snapshots/snapshot-nodes.ts';

const VOTERS = ['n1', 'n2'];
const N1 = memberNamed('n1');
const N2 = memberNamed('n2');
const NOOP: Entry = { kind: 'noop', index: 1, term: 1, termId: 0 };

/** Delivers the whole log of the leader n2. */
function receiveLog(node: SingleNode, entries: readonly Entry[], leaderCommit: number): void {
  const message = { ...heartbeat(node.clock.now(), 1), from: N2, to: N1, entries, leaderCommit };
  node.receive('n2', { type: 'raft', message });
}

async function stopGracefully(node: SingleNode): Promise<void> {
  node.halt();
  await node.runtime.storeCommitIndex();
  await node.close();
  await node.directory.close();
}

/** Returns a follower that has applied entries 1 and 2. Entry 3 adds a learner, and is only durable. */
async function followerWithUncommittedEntry(disk: MemoryDisk = instantDisk()): Promise<SingleNode> {
  const node = await SingleNode.open(VOTERS, disk);
  const membership = { voters: [N1, N2], outgoing: [], learners: [memberNamed('n3')] };
  const change: Entry = { kind: 'membership', index: 3, term: 1, membership };
  receiveLog(node, [NOOP, commandEntry(2, put('key', 'value')), change], 2);
  await node.until(() => node.runtime.machine.appliedIndex === 2);
  expect(node.runtime.raft.status().durableIndex).toBe(3);
  return node;
}

test('a follower logs its progress only while it is behind the leader', async () => {
  const node = await SingleNode.open(VOTERS, instantDisk());
  const entries = [NOOP, commandEntry(2, put('a', '')), commandEntry(3, put('b', ''))];
  const progressWith = async (received: readonly Entry[]): Promise<readonly string[]> => {
    const earlierCount = node.logMessages.length;
    for (let beat = 0; beat < 45; beat += 1) {
      receiveLog(node, received, 3);
      await node.run(100);
    }
    return node.logMessages.slice(earlierCount).filter((line) => line.startsWith('catching up'));
  };
  expect(await progressWith(entries.slice(0, 2))).toEqual(['catching up: entry 2 of 3']);
  expect(await progressWith(entries)).toEqual([]);
});

describe('an uncommitted membership change', () => {
  test('is not stored in a snapshot', async () => {
    const node = await followerWithUncommittedEntry();
    const taking = node.takeSnapshot();
    await node.until(() => node.runtime.snapshotIndex === 2);
    const { manifest } = await taking;
    expect(manifest).toMatchObject({ membership: { learners: [] }, membershipIndex: 0 });
  });

  test('is not served to an archiver', async () => {
    const node = await followerWithUncommittedEntry();
    expect(await node.runtime.readLog(1, 1_000_000)).toMatchObject({ entries: [{ index: 2 }], lastIndex: 2 });
  });

  test('is still uncommitted after a graceful restart', async () => {
    const disk = instantDisk();
    await stopGracefully(await followerWithUncommittedEntry(disk));
    const node = await SingleNode.open(VOTERS, disk);
    expect(node.runtime.raft.commitIndex).toBe(2);
  });
});

test('a restarted node offers no access rules to clients until it has replayed its log', async () => {
  const disk = instantDisk();
  const before = await SingleNode.open(VOTERS, disk);
  const { machine } = before.runtime;
  receiveLog(before, [NOOP, commandEntry(2, applyRules('user 1 read *', machine.access.rules))], 2);
  await before.until(() => machine.appliedIndex === 2);
  await stopGracefully(before);

  const node = await SingleNode.open(VOTERS, disk);
  expect(node.runtime.machine.appliedIndex).toBe(0);
  expect(node.runtime.loop.access).toBeNull();
  await node.until(() => node.runtime.loop.access !== null);
  expect(node.runtime.machine.appliedIndex).toBe(2);
});

test('a failed log write fails the node, and its entries never count as durable', async () => {
  const disk = instantDisk();
  const node = await SingleNode.open(VOTERS, disk);
  const { raft } = node.runtime;
  disk.engine.write = (_batch, done) => void setImmediate(() => done(new Error('EIO')));
  receiveLog(node, [NOOP], 0);
  await node.until(() => node.failures.length > 0 || raft.status().durableIndex > 0);
  expect(node.failures).toMatchObject([{ code: 'IO_FAILED' }]);
  expect(raft.status().durableIndex).toBe(0);
});

test.for([
  { when: 'while it runs', isHalted: false },
  { when: 'after it has halted', isHalted: true },
])(
  'a stalled runtime serves again only if its write completes while it runs: $when',
  async ({ isHalted }) => {
    const disk = instantDisk();
    const node = await SingleNode.open(VOTERS, disk);
    const { runtime } = node;
    const write = disk.engine.write.bind(disk.engine);
    const released = Promise.withResolvers<void>();
    disk.engine.write = (batch, done) => void released.promise.then(() => write(batch, done));
    while (runtime.isServing) {
      receiveLog(node, [NOOP], 1);
      await node.run(100);
    }
    expect(runtime.stallReason).toContain('has been stalled');

    if (isHalted) node.halt();
    released.resolve();
    await node.run(10);
    expect(runtime.isServing).toBe(!isHalted);
  },
);

test('a state that was marked as wrong stays quarantined after a restart', async () => {
  const disk = instantDisk();
  const before = await SingleNode.open(VOTERS, disk);
  await before.directory.markSnapshotsUntrusted('its state differs');
  await stopGracefully(before);

  const { current } = await SingleNode.open(VOTERS, disk);
  expect(current.running?.repairReason).toEqual(expect.stringContaining('its state differs'));
  expect(current.serving).toBeNull();
});
