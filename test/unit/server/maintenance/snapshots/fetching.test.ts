import { describe, expect, test } from 'vitest';

import { PARTS_PER_CHUNK } from '../../../../../src/server/maintenance/snapshots/transfer-parts.ts';
import { nodeId } from '../../../storage/log-calls.ts';
import { CHUNK_BYTES } from '../../../storage/memory-log.ts';
import { atLastChunk, leaderAndEmptyFollower, type Pair } from './snapshot-nodes.ts';

describe('a node that lacks entries which the leader has compacted', () => {
  test('installs the newest snapshot of the leader', async () => {
    const { nodes, leader, follower } = await leaderAndEmptyFollower();
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => follower.installed.length > 0);
    expect(follower.installed[0]?.last.index).toBe(20);
    expect(follower.installed[0]?.machine.digest()).toBe(leader.machine.digest());
    expect(follower.store.manifests).toEqual(leader.made);
  });
});

test('a node whose disk hung for a long time continues with its own data', async () => {
  const { nodes, follower } = await leaderAndEmptyFollower();
  const { fileEngine } = follower.disk;
  const overwrite = fileEngine.overwrite.bind(fileEngine);
  let written = 0;
  fileEngine.overwrite = (...call) => {
    written += 1;
    if (written % 10 === 0) nodes.clock.schedule(6_000, () => overwrite(...call));
    else overwrite(...call);
  };
  await nodes.until(() => {
    follower.requestSnapshotFrom('n1');
    return follower.installed.length > 0;
  });
  expect(written).toBeGreaterThan(20);
  expect(nodes.count('snapshotRequest', 'n2')).toBe(1);
});

describe('a node that has halted', () => {
  test('sends no requests or responses, and reads nothing', async () => {
    const { nodes, leader, follower } = await leaderAndEmptyFollower();
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => nodes.count('partRequest', 'n2') > 0);
    leader.snapshots.halt();
    follower.snapshots.halt();
    const before = nodes.sent.length;
    leader.snapshots.receive(nodeId('n2'), { type: 'snapshotRequest', partialIds: [], minIndex: 0 });
    leader.snapshots.receive(nodeId('n2'), { type: 'partRequest', id: leader.made[0]?.id ?? '', part: 0 });
    follower.requestSnapshotFrom('n1');
    await nodes.run(100);
    expect(nodes.sent.slice(before)).toEqual([]);
    expect([follower.installed, follower.failures, leader.failures]).toEqual([[], [], []]);
  });

  test('installs nothing, not even a snapshot that is being written', async () => {
    const { nodes, leader, follower } = await leaderAndEmptyFollower();
    follower.requestSnapshotFrom('n1');
    let hasHalted = false;
    atLastChunk(follower, leader.made[0], () => {
      follower.snapshots.halt();
      hasHalted = true;
    });
    await nodes.until(() => hasHalted);
    await nodes.run(100);
    expect(follower.installed).toEqual([]);
  });
});

describe('an interruption of a snapshot fetch', () => {
  test.each(['the link', 'the process'])(
    'keeps the chunks that have arrived, and the fetch resumes when %s is back',
    async (what) => {
      const { nodes, leader, follower } = await leaderAndEmptyFollower();
      const { chunks = [] } = leader.made[0] ?? {};
      const arrived = (): number => follower.disk.files.get(`snapshots/${leader.made[0]?.id}`)?.length ?? 0;
      follower.requestSnapshotFrom('n1');
      await nodes.until(() => arrived() > CHUNK_BYTES * (chunks.length / 2));
      follower.snapshots.peerDown(nodeId('n1'));
      if (what === 'the process') follower.snapshots.halt();
      await nodes.run(10);
      const there = arrived() / CHUNK_BYTES;
      const before = nodes.sent.length;

      const back = what === 'the process' ? nodes.node('n2', follower.disk) : follower;
      back.requestSnapshotFrom('n1');
      await nodes.until(() => back.installed.length > 0);
      const asked = nodes.sent
        .slice(before)
        .flatMap(({ message }) => (message.type === 'partRequest' ? [message] : []));
      expect(asked[0]?.part).toBe(there * PARTS_PER_CHUNK);
      expect(back.resumedBytes.at(-1)).toBe(there * CHUNK_BYTES);
      expect(back.installed[0]?.machine.digest()).toBe(leader.machine.digest());
      expect(back.warnings).toEqual([]);
    },
  );

  test('is noticed while stored chunks are being read, so the node can ask another peer immediately', async () => {
    const { nodes, follower } = await leaderAndEmptyFollower();
    nodes.node('n3');
    nodes.delivers = ({ type }) => {
      // The link closes after the offer, and before the disk has answered.
      if (type === 'snapshot') queueMicrotask(() => follower.snapshots.peerDown(nodeId('n1')));
      return true;
    };
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => nodes.count('snapshot', 'n1') === 1);
    await nodes.run(10);
    follower.requestSnapshotFrom('n3');
    expect(nodes.sent.at(-1)).toMatchObject({ to: 'n3', message: { type: 'snapshotRequest' } });
  });

  test('during the write of the first chunk causes no concurrent write, and the fetch completes', async () => {
    const { nodes, follower } = await leaderAndEmptyFollower();
    follower.requestSnapshotFrom('n1');
    const { fileEngine } = follower.disk;
    const replace = fileEngine.replace.bind(fileEngine);
    const underWay: (() => void)[] = [];
    let most = 0;
    fileEngine.replace = async (name, content) => {
      await new Promise<void>((resolve) => {
        most = Math.max(most, underWay.push(resolve));
      });
      return replace(name, content);
    };
    await nodes.until(() => underWay.length === 1);
    follower.snapshots.peerDown(nodeId('n1'));
    follower.requestSnapshotFrom('n1');
    await nodes.run(100);
    expect(most, 'two writes of one file at a time would each take away what the other renames').toBe(1);
    fileEngine.replace = replace;
    underWay[0]?.();
    await nodes.until(() => follower.installed.length > 0);
    expect(follower.failures).toEqual([]);
  });
});

describe('a peer that requests a nonexistent part of a snapshot', () => {
  test('is told that the part does not exist, and the sender keeps running', async () => {
    const { nodes, leader } = await leaderAndEmptyFollower();
    const id = leader.made[0]?.id ?? '';
    leader.snapshots.receive(nodeId('n2'), { type: 'snapshotRequest', partialIds: [], minIndex: 0 });
    leader.snapshots.receive(nodeId('n2'), { type: 'partRequest', id, part: 1_000_000 });
    await nodes.run(10);
    expect(leader.failures).toEqual([]);
    expect(nodes.sent.at(-1)?.message).toEqual({ type: 'part', id, part: 1_000_000, bytes: null });
  });
});

describe('a fetched snapshot whose digest does not match its manifest', () => {
  test('is retried at increasing intervals, and the time of each next attempt is logged', async () => {
    const { nodes, leader, follower } = await leaderAndEmptyFollower();
    const [manifest] = leader.made;
    if (manifest === undefined) expect.unreachable('one was made');
    leader.store.manifests.map((each) => Object.assign(each, { digest: 'f'.repeat(32) }));
    for (let second = 0; second < 200; second += 1) {
      follower.requestSnapshotFrom('n1');
      await nodes.run(1_000);
    }
    expect(follower.warnings.map((line) => /does not match .*; (next .*)/u.exec(line)?.[1])).toEqual(
      [5, 10, 20, 40, 80, 160].map((seconds) => `next attempt in ${seconds} s`),
    );
    expect([follower.installed, follower.failures]).toEqual([[], []]);
    expect(nodes.count('part', 'n1'), 'what is there is not sent again').toBeLessThan(
      2 * PARTS_PER_CHUNK * manifest.chunks.length,
    );
  });
});

test('after a snapshot fails its digest check, the node fetches and installs the next one', async () => {
  const { nodes, leader, follower } = await leaderAndEmptyFollower();
  leader.store.manifests.map((each) => Object.assign(each, { digest: 'f'.repeat(32) }));
  follower.requestSnapshotFrom('n1');
  await nodes.until(() => follower.warnings.length > 0);
  leader.write(20);
  await nodes.until(() => leader.made.length === 2);
  await nodes.run(5_000);
  follower.requestSnapshotFrom('n1');
  await nodes.until(() => follower.installed.length > 0);
  expect(follower.installed[0]?.last.index).toBe(40);
});

describe('while the state digest of a node is disputed', () => {
  test('the node stops sending its snapshot to peers and rejects backups', async () => {
    const { nodes, leader, follower } = await leaderAndEmptyFollower();
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => nodes.count('part', 'n1') > 5);
    leader.isUnconfirmed = true;
    leader.agreedIndex = 10;
    await nodes.run(10);
    const before = nodes.count('part', 'n1');
    for (let beats = 0; beats < 100; beats += 1) {
      follower.requestSnapshotFrom('n1');
      await nodes.run(50);
    }
    expect([follower.installed, nodes.count('part', 'n1') - before]).toEqual([[], 0]);
    await expect(leader.snapshots.take(20, 'node')).rejects.toMatchObject({ code: 'CORRUPT' });
    leader.isUnconfirmed = false;
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => follower.installed.length > 0);
  });

  test('the node keeps and sends the newest snapshot from before the dispute', async () => {
    const { nodes, leader, follower } = await leaderAndEmptyFollower();
    leader.isUnconfirmed = true;
    leader.agreedIndex = 20;
    for (const made of [2, 3, 4]) {
      leader.write(5);
      await nodes.until(() => leader.made.length === made);
    }
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => follower.installed.length > 0);
    expect(follower.installed[0]?.last.index).toBe(20);
    expect(leader.compacted.at(-1)).toBe(20);
  });
});

describe('a leader whose newest snapshot is corrupt', () => {
  test('sends the older one, and creates a new one immediately', async () => {
    const { nodes, leader, follower } = await leaderAndEmptyFollower();
    leader.write(5);
    await nodes.until(() => leader.made.length === 2);
    leader.disk.overwriteNow(`snapshots/${leader.made[1]?.id}`, 9, Uint8Array.of(0xff));
    await nodes.until(() => {
      follower.requestSnapshotFrom('n1');
      return follower.installed.length > 0;
    });
    expect(follower.installed[0]?.last.index).toBe(20);
    expect(leader.warnings).toHaveLength(1);
    leader.turn();
    await nodes.until(() => leader.made.length === 3);
    expect(leader.store.manifests.map(({ id }) => id)).toEqual([leader.made[2]?.id, leader.made[0]?.id]);
    expect([leader.failures, follower.failures]).toEqual([[], []]);
  });
});

describe('a node that receives a snapshot', () => {
  test('keeps fetching from the same sender when another node becomes the leader', async () => {
    const { nodes, follower } = await leaderAndEmptyFollower();
    nodes.node('n3');
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => nodes.count('part', 'n1') > 5);
    await nodes.until(() => {
      follower.requestSnapshotFrom('n3');
      return follower.installed.length > 0;
    });
    expect(nodes.sent.filter(({ to }) => to === 'n3')).toEqual([]);
  });

  test.each([
    ['resumes from a new sender that has a snapshot of the same log entry', 0],
    ['starts over if a new sender has a snapshot of another log entry', 1],
  ])('%s', async (_title, more) => {
    const { nodes, leader, follower } = await leaderAndEmptyFollower();
    const next = nodes.node('n3');
    next.write(20 + more);
    await nodes.until(() => next.made.length === 1);
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => nodes.count('part', 'n1') > 4 * PARTS_PER_CHUNK);
    const [lost] = leader.made;
    follower.snapshots.peerDown(nodeId('n1'));
    await nodes.until(() => {
      follower.requestSnapshotFrom('n3');
      return follower.installed.length > 0;
    });
    expect(follower.installed[0]?.last.index).toBe(20 + more);
    expect(follower.resumedBytes.map((bytes) => bytes > 0)).toEqual([false, more === 0]);
    expect(follower.store.manifests[0]?.id === lost?.id).toBe(more === 0);
  });

  test('stops if it gets the missing entries through the log', async () => {
    const { nodes, leader, follower } = await leaderAndEmptyFollower();
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => nodes.count('part', 'n1') > 5);
    follower.write(leader.machine.appliedIndex);
    await nodes.run(100);
    expect(follower.installed).toEqual([]);
    await nodes.until(() => follower.made.length === 1);
    expect(follower.store.manifests).toEqual(follower.made);
  });
});

async function renewTwice({ nodes, leader }: Pair): Promise<void> {
  for (const count of [1, 2]) {
    const made = leader.made.length;
    leader.write(count);
    await nodes.until(() => leader.made.length > made);
  }
}

describe('a snapshot that is being sent', () => {
  test.each(['the peer disconnects', 'the log exceeds the byte limit'])(
    'is released when %s',
    async (reason) => {
      const pair = await leaderAndEmptyFollower();
      const { nodes, leader, follower } = pair;
      follower.requestSnapshotFrom('n1');
      await nodes.until(() => nodes.count('part', 'n1') > 5);
      nodes.delivers = () => false;
      await nodes.run(10);
      if (reason === 'the peer disconnects') leader.snapshots.peerDown(nodeId('n2'));
      else leader.logBytes += 2 ** 30;
      await renewTwice(pair);
      expect(leader.compacted.at(-1)).toBe(21);
    },
  );

  test('is kept with the log after it while a connected peer pauses', async () => {
    const pair = await leaderAndEmptyFollower();
    const { nodes, leader, follower } = pair;
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => nodes.count('part', 'n1') > 5);
    follower.snapshots.halt();
    await nodes.run(30_000);
    await renewTwice(pair);
    expect(leader.store.manifests).toHaveLength(3);
    expect(Math.max(...leader.compacted)).toBe(20);
    await nodes.run(40_000);
    await renewTwice(pair);
    expect(leader.store.manifests).toHaveLength(2);
  });
});

test('a follower that keeps resuming its download pins the log only up to the byte limit', async () => {
  const pair = await leaderAndEmptyFollower();
  const { leader } = pair;
  const partialIds = leader.made.map(({ id }) => id);
  const compactedThrough = [];
  for (let attempt = 0; attempt < 3; attempt += 1) {
    leader.snapshots.receive(nodeId('n2'), { type: 'snapshotRequest', partialIds, minIndex: 0 });
    leader.logBytes += 400 * 2 ** 20;
    await renewTwice(pair);
    compactedThrough.push(leader.compacted.at(-1));
    leader.snapshots.peerDown(nodeId('n2'));
  }
  expect(compactedThrough).toEqual([20, 20, leader.made.at(-2)?.last.index]);
});

/** Returns a leader whose follower received the snapshot at index 20 ten minutes and two snapshots ago. */
async function slowInstall(): Promise<Pair> {
  const pair = await leaderAndEmptyFollower();
  const { nodes, leader, follower } = pair;
  leader.connectedFollowers = [{ id: nodeId('n2'), matchIndex: 0 }];
  follower.requestSnapshotFrom('n1');
  await nodes.until(() => follower.installed.length > 0);
  await nodes.run(600_000);
  await renewTwice(pair);
  expect(leader.compacted.at(-1)).toBe(20);
  return pair;
}

/** Returns a node that has made two snapshots since an archiver pinned the log after index 20. */
async function slowArchiver(): Promise<Pair> {
  const pair = await leaderAndEmptyFollower();
  pair.leader.snapshots.pinLog(20);
  await renewTwice(pair);
  expect(pair.leader.compacted.at(-1)).toBe(20);
  return pair;
}

describe('the log that an archiver needs', () => {
  test('is pinned for the slowest archiver, without an additional snapshot', async () => {
    const pair = await slowArchiver();
    await pair.nodes.run(40_000);
    for (const index of [22, 23]) pair.leader.snapshots.pinLog(index);
    await pair.nodes.run(40_000);
    await renewTwice(pair);
    expect(pair.leader.compacted.at(-1)).toBe(21);
    expect(pair.leader.store.manifests).toHaveLength(2);
  });

  test.each(['the archiver is absent', 'it exceeds the byte limit'])(
    'is released when %s',
    async (reason) => {
      const pair = await slowArchiver();
      if (reason === 'the archiver is absent') await pair.nodes.run(61_000);
      else pair.leader.logBytes += 2 ** 30;
      await renewTwice(pair);
      expect(pair.leader.compacted.at(-1)).toBe(24);
    },
  );

  test('is released at once when disk space is low', async () => {
    const { nodes, leader } = await slowArchiver();
    leader.isLowOnDisk = true;
    leader.turn();
    await nodes.until(() => leader.store.manifests.length === 1);
    expect(leader.compacted.at(-1)).toBe(23);
  });
});

describe('the log after a snapshot that a follower has received', () => {
  test('is pinned during the install and the log catch-up', async () => {
    const pair = await slowInstall();
    pair.leader.connectedFollowers = [{ id: nodeId('n2'), matchIndex: 21 }];
    await renewTwice(pair);
    expect(pair.leader.compacted.at(-1)).toBe(20);
    expect(pair.leader.store.manifests).toHaveLength(3);
  });

  test.each([
    [
      'the follower reaches the older snapshot',
      { connectedFollowers: [{ id: nodeId('n2'), matchIndex: 24 }] },
    ],
    ['the follower is disconnected', { connectedFollowers: [] }],
    ['it exceeds the byte limit', { logBytes: 2 ** 30 + 1_000 }],
  ])('is released when %s', async (_, change) => {
    const pair = await slowInstall();
    Object.assign(pair.leader, change);
    await renewTwice(pair);
    expect(pair.leader.compacted.at(-1)).toBe(24);
    expect(pair.leader.store.manifests).toHaveLength(2);
  });

  test.each([
    { what: 'is released without further writes', isUnconfirmed: false, snapshots: 2 },
    { what: 'stays during a state mismatch', isUnconfirmed: true, snapshots: 3 },
  ])('$what after the follower disconnects', async ({ isUnconfirmed, snapshots }) => {
    const { nodes, leader } = await slowInstall();
    Object.assign(leader, { connectedFollowers: [], agreedIndex: 20, isUnconfirmed });
    await nodes.run(60_000);
    leader.turn();
    expect(leader.store.manifests).toHaveLength(snapshots);
  });

  test.each(['disk space is low', 'it is corrupt'])('is released at once when %s', async (reason) => {
    const { nodes, leader } = await slowInstall();
    if (reason === 'it is corrupt') leader.snapshots.replaceLog();
    else leader.isLowOnDisk = true;
    leader.turn();
    await nodes.until(() => leader.store.manifests.length === 1);
    expect(leader.compacted.at(-1)).toBe(23);
  });
});

describe('until the term of a snapshot is durable on its own disk, a node', () => {
  test('does not keep a snapshot that it creates itself', async () => {
    const { nodes, leader } = await leaderAndEmptyFollower();
    leader.term = 2;
    leader.write(1);
    await nodes.run(100);
    expect(leader.made).toHaveLength(1);
    leader.durableTerm = 2;
    leader.turn();
    await nodes.until(() => leader.made.length === 2);
    expect(leader.made[1]?.term).toBe(2);
  });

  test('does not keep or install a snapshot that it fetches', async () => {
    const { nodes, leader, follower } = await leaderAndEmptyFollower();
    leader.term = 2;
    leader.durableTerm = 2;
    leader.write(1);
    await nodes.until(() => leader.made.length === 2);
    for (let beats = 0; beats < 100; beats += 1) {
      follower.requestSnapshotFrom('n1');
      await nodes.run(50);
    }
    expect([follower.store.manifests, follower.installed]).toEqual([[], []]);
    follower.durableTerm = 2;
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => follower.installed.length > 0);
  });
});
