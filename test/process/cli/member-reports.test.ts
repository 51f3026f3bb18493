/**
 * What nodes and commands report about members is committed, so that an operator can act on it at once.
 * @module-tag long
 */
import { rm } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { type LocalNode, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from './cli-process.ts';

interface Listed {
  readonly members: readonly { readonly id: string; readonly name?: string; readonly ID: string }[];
}

async function asked({ client }: LocalNode, path: string, body?: object): Promise<Listed | number> {
  const post = { method: 'POST', headers: { 'quorate-request': '1' }, body: JSON.stringify(body) };
  const response = await fetch(`http://${client}${path}`, body === undefined ? {} : post);
  const text = await response.text();
  return response.ok ? JSON.parse(text) : response.status;
}

/** Returns the names in a list of either API, or the status code of a rejection. */
function namesIn(response: Listed | number): string | number {
  return typeof response === 'number'
    ? response
    : response.members
        .map(({ id, name }) => id ?? name ?? '?')
        .toSorted()
        .join();
}

/**
 * Returns what the nodes list at this moment: over HTTP, and over the etcd API with both kinds of request.
 */
async function lists(nodes: readonly LocalNode[]): Promise<readonly (string | number)[]> {
  const responses = nodes.flatMap((node) => [
    asked(node, '/v3/cluster/member/list', { linearizable: true }),
    asked(node, '/v3/cluster/member/list', {}),
    asked(node, '/v1/members'),
  ]);
  return [...new Set((await Promise.all(responses)).map(namesIn))];
}

async function etcdIdOf(node: LocalNode, name: string | undefined): Promise<string | undefined> {
  const response = await asked(node, '/v3/cluster/member/list', {});
  return typeof response === 'number' ? undefined : response.members.find((each) => each.name === name)?.ID;
}

// Guarantees: MEMBER-5
test('a change of members is acknowledged when it is committed, and every node lists it from then on', async () => {
  await using cluster = await startCluster({ nodes: 4 });
  const leader = await cluster.leader();
  const [gone, ...others] = await cluster.followers();
  const [follower] = others;
  if (gone === undefined || follower === undefined) throw new Error('there are three followers');
  const left = cluster.nodes.filter((node) => node !== gone);
  const names = left.map(({ id }) => id).join();

  const removal = await asked(gone, '/v3/cluster/member/remove', { ID: await etcdIdOf(leader, gone.id) });
  const [listed, onRemoved] = await Promise.all([lists(left), lists([gone])]);
  expect([namesIn(removal), ...listed]).toEqual([names, names]);
  expect(onRemoved.filter((each) => typeof each === 'string' && each !== names)).toEqual([]);

  // A node that was added and has not started has no name in etcd's list, and can be removed again, once.
  await asked(follower, '/v3/cluster/member/add', { peerURLs: ['http://10.0.0.9:7401'] });
  const [invited, unstarted] = await Promise.all([
    asked(follower, '/v1/members'),
    etcdIdOf(follower, undefined),
  ]);
  await waitFor('the audit record of the follower', () =>
    follower.log.find((line) => /at 10.0.0.9:7401","outcome":"applied/u.test(line)),
  );
  expect(invited).toMatchObject({ registrations: [{ name: null, peerUrls: ['http://10.0.0.9:7401'] }] });
  const removals = left.map((node) => asked(node, '/v3/cluster/member/remove', { ID: unstarted }));
  expect((await Promise.all(removals)).map((each) => `${namesIn(each)}`).toSorted()).toEqual([
    '404',
    '404',
    names,
  ]);

  // Changes that are asked for at the same time wait for each other.
  const changes = ['add=n7', 'add=n8', 'add=n8'].map((change) => asked(leader, `/v1/members?${change}`, {}));
  for (const response of await Promise.all(changes)) expect(namesIn(response)).toBe(names);
  for (const id of ['n7', 'n8']) await asked(leader, `/v1/members?remove=${id}`, {});

  // The leader steps down at the commit, so the others learn of the commit only from their next leader.
  const rest = others.map(({ id }) => id).join();
  expect(await asked(leader, `/v1/members?remove=${leader.id}`, {})).toMatchObject({ hasChanged: true });
  const [listedAtLast, command] = await Promise.all([
    lists(others),
    quorate(['member', 'list', '--endpoints', cluster.endpoints]),
  ]);
  expect(listedAtLast).toEqual([rest]);
  expect(command.out.match(/^\w+/gmu)?.join()).toBe(rest);
});

test('member list warns if no leader confirms the list, and a removed node gives no list', async () => {
  await using cluster = await startCluster();
  const [gone, left] = await cluster.followers();
  if (gone === undefined || left === undefined) throw new Error('there are two followers');
  await quorate(['member', 'remove', gone.id, '--endpoints', cluster.endpoints]);
  const onRemoved = await quorate(['member', 'list', '--endpoints', gone.client]);
  expect(onRemoved.out).not.toContain(gone.id);

  await (await cluster.leader()).kill9();
  const alone = await quorate(['member', 'list', '--endpoints', left.client]);
  expect(alone).toMatchObject({ code: 0, err: expect.stringContaining('and may be stale') });
  expect(alone.out).toContain(`${left.id}\tvoter`);
});

// Guarantees: MEMBER-4
test('every node is emptied in turn, as soon as the ready line, /readyz or status --check says so of the one before', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  await db.put('kept', 'through all losses');
  const signals = [
    async (node: LocalNode) => {
      const code = async (): Promise<number> => (await fetch(`http://${node.client}/readyz`)).status;
      await waitFor(
        '/readyz',
        async () => ((await code().catch(() => 0)) === 200 ? true : undefined),
        30_000,
      );
    },
    async (node: LocalNode) => await node.ready(),
    async () => {
      const args = ['status', '--check', '--endpoints', cluster.endpoints];
      await waitFor(
        'status --check',
        async () => ((await quorate(args)).code === 0 ? true : undefined),
        30_000,
      );
    },
  ];
  const [first, last] = await cluster.followers();
  for (const [place, node] of [first, await cluster.leader(), last].entries()) {
    if (node === undefined) throw new Error('there are three nodes');
    await node.kill9();
    await rm(node.dataDir, { recursive: true });
    node.launch();
    await signals[place]?.(node);
  }
  await first?.kill9();
  expect((await db.get('kept', { timeoutMs: 30_000 }))?.text()).toBe('through all losses');
});
