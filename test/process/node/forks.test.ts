/**
 * Older copies of data directories start a second history under the same cluster id. Then the two histories
 * meet.
 * @module-tag long
 */
import { cp, rename, rm } from 'node:fs/promises';
import { connect } from 'quorate-kv';
import { expect, test } from 'vitest';

import { caughtUp, stateOf } from '../../support/agreement.ts';
import { type Cluster, type LocalNode, startCluster } from '../../support/cluster.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from '../cli/cli-process.ts';

interface Fork {
  readonly name: string;
  readonly nodes: 3 | 5;
  readonly lostKeys: number;
  /** How the nodes that have the lost keys go away. */
  readonly away: 'stop' | 'kill9' | 'pause';
  /**
   * Whether the first history elects a leader after the copy, in the term that the second history will use
   * too.
   */
  readonly reusesTerm: boolean;
}

const FORKS: readonly Fork[] = [
  { name: 'keys of a term that both use', nodes: 3, lostKeys: 50, away: 'kill9', reusesTerm: true },
  { name: 'keys of a paused leader', nodes: 3, lostKeys: 50, away: 'pause', reusesTerm: false },
  { name: 'keys of two of five nodes', nodes: 5, lostKeys: 50, away: 'stop', reusesTerm: false },
];

// Guarantees: FORK-1
test('a node that meets a leader without its committed entries stops, and all nodes raise the alarm', async () => {
  await using cluster = await startCluster();
  const { behind, ahead } = await fork(cluster, { lostKeys: 1, away: 'stop', reusesTerm: false });
  await expectStopped(cluster, ahead, behind);
});

// Guarantees: FORK-3
test('a node that has stopped because of a fork has kept its data, and rejoins when it is emptied', async () => {
  await using cluster = await startCluster();
  const { behind, ahead } = await fork(cluster, { lostKeys: 50, away: 'stop', reusesTerm: false });
  const [node] = ahead;
  if (node === undefined) expect.unreachable('a node has the lost keys');
  await expectStopped(cluster, ahead, behind);

  const index = await stopped(node);
  const { code, out } = await quorate(['doctor', '--endpoints', cluster.endpoints]);
  expect(out).toContain('history-forked');
  expect(out).toContain(
    `To preserve data that exists only on ${node.id}, stop it and run quorate snapshot save`,
  );
  expect(code).not.toBe(0);

  await node.stop();
  const listed = await quorate(['inspect', 'log', node.dataDir, '--from', String(index), '--keys']);
  expect(listed.out.match(/"\w+\/\d+"/gu)).toEqual(Array.from({ length: 50 }, (_, key) => `"lost/${key}"`));
  const file = `${node.dataDir}.snapshot`;
  const saved = await quorate(['snapshot', 'save', file, '--data', node.dataDir]);
  expect(saved.code, saved.err).toBe(0);
  expect((await quorate(['snapshot', 'verify', file])).out).toContain('keys=51');

  await rm(node.dataDir, { recursive: true });
  await node.start();
  const statuses = await caughtUp(cluster);
  expect(new Set(statuses.map(stateOf)).size).toBe(1);
  expect(statuses.flatMap(({ forks }) => forks)).toEqual([]);
});

// Guarantees: FORK-2
test.each(FORKS)('after an older copy has lost $name, the nodes that have them stop', async (plan) => {
  await using cluster = await startCluster(withFaults({ nodes: plan.nodes }));
  const { behind, ahead } = await fork(cluster, plan);
  await expectStopped(cluster, ahead, behind);
});

// Guarantees: FORK-3
test.each(['a1', 'z1'])(
  'an old copy of the initial member from when it was alone stops for good when the members, named %s and the like, reach it',
  async (name) => {
    await using cluster = await startCluster({ nodes: 1 });
    const initialMember = await copiedInitialMember(cluster);
    const others = [await cluster.backend.addNode(name), await cluster.backend.addNode(`${name}2`)];
    for (const node of others) {
      node.launch();
      expect((await quorate(['member', 'add', node.id, '--endpoints', initialMember.client])).code).toBe(0);
      await node.ready();
    }
    await putKeys(others, 'later', 5);
    await initialMember.stop();
    await putBack(initialMember);

    initialMember.launch();
    await expectStopped(cluster, [initialMember], others);

    // Without the others, it would elect itself again if it did not remember the fork.
    await Promise.all(cluster.nodes.map((node) => node.kill9()));
    initialMember.launch();
    await stopped(initialMember);
  },
);

test('an old copy of the initial member stops beside a single other member, and the newer directory serves again', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const initialMember = await copiedInitialMember(cluster);
  const second = await cluster.backend.addNode('n2');
  second.launch();
  expect((await quorate(['member', 'add', second.id, '--endpoints', initialMember.client])).code).toBe(0);
  await putKeys([second], 'later', 5);
  await initialMember.stop();
  const newer = `${initialMember.dataDir}.newer`;
  await cp(initialMember.dataDir, newer, { recursive: true });
  await putBack(initialMember);
  initialMember.launch();
  await stopped(initialMember);

  await initialMember.stop();
  await rm(initialMember.dataDir, { recursive: true });
  await cp(newer, initialMember.dataDir, { recursive: true });
  await initialMember.start();
  await using db = await cluster.connect();
  expect((await db.get('later/4'))?.text()).toBe('later');
});

test('no client or command chooses between a cluster and the old copy of a removed initial member, which no node dials', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const initialMember = await copiedInitialMember(cluster);
  const heir = await cluster.backend.addNode('n2');
  heir.launch();
  expect((await quorate(['member', 'add', heir.id, '--endpoints', initialMember.client])).code).toBe(0);
  expect((await quorate(['member', 'remove', initialMember.id, '--endpoints', heir.client])).code).toBe(0);
  await initialMember.stop();
  await putBack(initialMember);
  await initialMember.start();
  await waitFor('n2 leads', async () => ((await heir.status()).role === 'leader' ? true : undefined));

  const endpoints = `${initialMember.client},${heir.client}`;
  for (const command of [['doctor'], ['status', '--check']]) {
    const { code, out, err } = await quorate([...command, '--endpoints', endpoints]);
    expect(out + err).toContain('two clusters have the same ID');
    expect(code).toBe(7);
  }
  // On a busy machine the second node can answer after the client has settled, which gives a warning instead.
  const conflict = await connect(`quorate://${endpoints}`).then(
    async (settled) => {
      await using db = settled;
      return await waitFor('the warning', () => db.status().conflict ?? undefined);
    },
    (error: unknown) => error,
  );
  expect(conflict).toMatchObject({ code: 'WRONG_CLUSTER' });
});

/** Saves a copy of the only node's directory, and returns that node. */
async function copiedInitialMember({ nodes: [initialMember] }: Cluster): Promise<LocalNode> {
  if (initialMember === undefined) expect.unreachable('there is an initial member');
  await initialMember.stop();
  await cp(initialMember.dataDir, copyOf(initialMember), { recursive: true });
  await initialMember.start();
  return initialMember;
}

/**
 * Lets a majority lose writes: some of its nodes have missed them, and one is replaced by an older copy. That
 * majority then writes other keys, and the nodes that have the lost writes return.
 */
async function fork(
  cluster: Cluster,
  { lostKeys, away, reusesTerm }: Omit<Fork, 'name' | 'nodes'>,
): Promise<{ readonly behind: readonly LocalNode[]; readonly ahead: readonly LocalNode[] }> {
  await putKeys(cluster.nodes, 'common', 1);
  await caughtUp(cluster);
  const leader = await cluster.leader();
  const [copied, ...rest] = await cluster.followers();
  if (copied === undefined) expect.unreachable('there are followers');
  const missing = rest.slice(0, cluster.nodes.length >> 1);
  const ahead = [leader, ...rest.slice(missing.length)];
  await Promise.all(missing.map((node) => node.stop()));
  await cp(copied.dataDir, copyOf(copied), { recursive: true });
  if (reusesTerm) {
    await leader.kill9();
    await leader.start();
  }
  await putKeys([leader], 'lost', lostKeys);
  await caughtUp(cluster, [...ahead, copied]);

  await copied.kill9();
  await Promise.all(ahead.map((node) => (away === 'pause' ? cluster.pause(node) : node[away]())));
  await putBack(copied);
  const behind = [copied, ...missing];
  await Promise.all(behind.map((node) => node.start()));
  await putKeys(behind, 'later', 5);
  for (const node of ahead) {
    if (away === 'pause') await cluster.resume(node);
    else node.launch();
  }
  return { behind, ahead };
}

/**
 * Expects that the nodes `ending` stop, that all nodes raise the alarm, and that the nodes `going` on still
 * serve.
 */
async function expectStopped(
  cluster: Cluster,
  ending: readonly LocalNode[],
  going: readonly LocalNode[],
): Promise<void> {
  const indexes = new Set(await Promise.all(ending.map(stopped)));
  for (const node of going) {
    const forks = await waitFor(`the alarm of ${node.id}`, async () => {
      const { forks: all } = await node.status();
      return all.filter((each) => each.stopped === each.peer).length === ending.length ? all : undefined;
    });
    for (const { index } of forks) indexes.add(index);
    expect(node.log.join('\n')).toContain('HISTORY_FORKED');
  }
  expect(indexes.size, 'all nodes name the same index').toBe(1);

  // A client that is given all addresses uses the history that goes on.
  await using db = await cluster.connect();
  await db.put('after', 'the meeting');
  expect((await db.get('later/4'))?.text()).toBe('later');
  expect(await db.get('lost/0')).toBeUndefined();
  expect(new Set((await caughtUp(cluster, going)).map(stateOf)).size).toBe(1);
}

/**
 * Waits until the node has stopped because of a fork, checks that it serves nothing, and returns the fork's
 * index.
 */
async function stopped(node: LocalNode): Promise<number | undefined> {
  const { forks, waitingFor } = await waitFor(`${node.id} stops`, async () => {
    const status = await node.status().catch(() => null);
    return status?.phase === 'forked' ? status : undefined;
  });
  expect(waitingFor).toContain(`forked at index ${forks[0]?.index}`);
  for (const path of ['/readyz', '/v1/kv/common/0?level=local']) {
    expect((await fetch(`http://${node.client}${path}`)).status, path).toBe(503);
  }
  return forks[0]?.index;
}

/** Writes through HTTP, because a client of the SDK would write more: it opens and closes a session. */
async function putKeys([node]: readonly LocalNode[], prefix: string, count: number): Promise<void> {
  for (let key = 0; key < count; key += 1) {
    await waitFor(`${prefix}/${key} is written`, async () => {
      const response = await fetch(`http://${node?.client}/v1/kv/${prefix}/${key}`, {
        method: 'PUT',
        body: prefix,
      });
      return response.ok ? true : undefined;
    });
  }
}

function copyOf({ dataDir }: LocalNode): string {
  return `${dataDir}.copy`;
}

async function putBack(node: LocalNode): Promise<void> {
  await rm(node.dataDir, { recursive: true });
  await rename(copyOf(node), node.dataDir);
}
