import { expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { EtcdConnection } from '../support/etcd/connection.ts';
import { DELETE, MEMBER_REMOVE, PUT, STATUS, WATCH } from '../support/etcd/methods.ts';
import { EtcdClient } from './support/client.ts';
import { inWords, WatchStream } from './support/watch-stream.ts';

const bytes = (text: string): Buffer => Buffer.from(text);
const ALL = { key: bytes('a'), range_end: bytes('c') };

test('a stream has many watches, and each gets whole revisions in their order', async () => {
  // With several nodes, an unplanned election would add the record of a failover and shift the revisions.
  await using cluster = await startCluster({ nodes: 1 });
  using client = new EtcdClient(cluster.nodes);
  const base = await client.revision();
  using stream = await WatchStream.open(client);
  const next = async (count: number): Promise<readonly string[]> =>
    (await stream.next(count)).map((response) => inWords(response, base));

  stream.ask(
    { create_request: { ...ALL, prev_kv: true } },
    { create_request: { key: bytes('b'), range_end: bytes('a') } },
    { create_request: { key: bytes('a'), watch_id: 7 } },
    { create_request: { key: bytes('a'), watch_id: 7 } },
    { create_request: { ...ALL, start_revision: base + 2, filters: ['Noput'] } },
  );
  expect(await next(5)).toEqual([
    'watch 0 at 0, created',
    'watch -1 at 0, created, canceled, mvcc: watcher range is empty',
    'watch 7 at 0, created',
    'watch -1 at 0, created, canceled, mvcc: duplicate watch ID provided on the WatchStream',
    'watch 1 at 0, created',
  ]);

  await client.put('a').value('1');
  expect((await next(2)).toSorted()).toEqual(['watch 0 at 1, PUT a=1 at 1', 'watch 7 at 1, PUT a=1 at 1']);
  stream.ask({ cancel_request: { watch_id: 7 } }, { cancel_request: { watch_id: 8 } });
  expect(await next(1)).toEqual(['watch 7 at 1, canceled']);

  const both = [client.put('b').value('2'), client.delete().key('a')] as const;
  await client
    .if('a', 'Value', '==', '1')
    .then(...both)
    .commit();
  expect((await next(2)).toSorted()).toEqual([
    'watch 0 at 2, PUT b=2 at 2, DELETE a= at 2 instead of 1',
    'watch 1 at 2, DELETE a= at 2',
  ]);
});

test('progress that a client asks for covers all watches of its stream', { tags: ['long'] }, async () => {
  await using cluster = await startCluster();
  using client = new EtcdClient(cluster.nodes.slice(1, 2));
  using stream = await WatchStream.open(client);
  stream.ask({ create_request: ALL }, { create_request: { key: bytes('z') } });
  await stream.next(2);
  for (let round = 1; round <= 50; round += 1) {
    const { header } = await client.put('a').value(round);
    const written = Number(header.revision);
    stream.ask({ progress_request: {} });
    const [event, progress] = (await stream.next(2)).map((response) => inWords(response, written));
    expect(event).toBe(`watch 0 at 0, PUT a=${round} at 0`);
    // There is no later revision, unless a new leader has recorded a failover.
    const later = (await client.revision()) - written;
    expect(Array.from({ length: later + 1 }, (_, at) => `watch -1 at ${at}`)).toContain(progress);
  }
});

test('all events of a large revision are in one response, unless the client accepts fragments', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 1 });
  using connection = new EtcdConnection(cluster.nodes[0]?.client ?? '');
  const value = new Uint8Array(500_000);
  const range = { key: bytes('a'), range_end: bytes('z') };
  const deleted = async (fragment: boolean): Promise<readonly number[]> => {
    for (const name of 'abcdefghijkl') await connection.call(PUT, { key: bytes(name), value });
    const stream = connection.open(WATCH);
    // The fragments of the first watch must not be mixed with those of the second.
    for (const id of [1n, 2n]) {
      stream.send({ create_request: { ...range, prev_kv: true, fragment, watch_id: id } });
    }
    const counts: number[] = [];
    for await (const response of stream.responses) {
      if (!response.created) counts.push(response.events.length);
      else if (response.watch_id === 2n) await connection.call(DELETE, range);
      if (!response.created && !response.fragment) break;
    }
    stream.cancel();
    return counts;
  };
  expect(await deleted(false)).toEqual([12]);
  const parts = await deleted(true);
  expect(parts.length).toBeGreaterThan(1);
  expect(parts.reduce((sum, count) => sum + count, 0)).toBe(12);
});

// Guarantees: PARTITION-5
test.each(['killed', 'paused'])(
  'only a watch that requires a leader is canceled while the majority is %s',
  { tags: ['long'] },
  async (fault) => {
    await using cluster = await startCluster();
    const [left = expect.unreachable('two followers')] = await cluster.followers();
    const others = cluster.nodes.filter((node) => node !== left);
    using connection = new EtcdConnection(left.client);
    const requiring = await createWatch(connection, { hasleader: 'true' });
    const before = await createWatch(connection);
    await Promise.all(others.map((node) => (fault === 'killed' ? cluster.kill9(node) : cluster.pause(node))));
    expect(await requiring.status).toEqual({ code: 14, message: 'etcdserver: no leader' });
    const during = await createWatch(connection);

    await Promise.all(others.map((node) => (fault === 'killed' ? node.start() : cluster.resume(node))));
    await (await cluster.connect()).put('a', '1');
    for (const { responses } of [before, during]) {
      expect((await responses.next()).value).toMatchObject({ events: [{ type: 'PUT' }] });
    }
  },
);

test.each(['leader', 'follower'])(
  'a watch is canceled on a %s that is removed, because no event would follow',
  { tags: ['long'] },
  async (role) => {
    await using cluster = await startCluster();
    const [follower = expect.unreachable('two followers')] = await cluster.followers();
    using connection = new EtcdConnection((role === 'leader' ? await cluster.leader() : follower).client);
    const { status } = await createWatch(connection);
    const { header } = await connection.call(STATUS, {});
    await connection.call(MEMBER_REMOVE, { ID: header?.member_id });
    expect(await status).toEqual({ code: 14, message: 'etcdserver: server stopped' });
  },
);

async function createWatch(connection: EtcdConnection, metadata = {}) {
  const stream = connection.open(WATCH, metadata);
  const responses = stream.responses[Symbol.asyncIterator]();
  stream.send({ create_request: ALL });
  expect((await responses.next()).value).toMatchObject({ created: true, canceled: false });
  return { responses, status: stream.status };
}

test('a watch begins in the past, but not before the compacted revision', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  using client = new EtcdClient(cluster.nodes);
  const base = await client.revision();
  for (const value of ['1', '2']) await client.put('a').value(value);
  await client.delete().key('a');
  await client.put('a').value('4');
  await client.kv.compact({ revision: base + 3 });
  using stream = await WatchStream.open(client);
  stream.ask({ create_request: { ...ALL, start_revision: base + 2 } });
  stream.ask({ create_request: { ...ALL, start_revision: base + 3 } });
  const responses = (await stream.next(4)).map((response) => inWords(response, base));
  expect(responses).toEqual([
    'watch 0 at 1, created',
    `watch 0 at ${-base}, canceled, compacted to 3`,
    'watch 1 at 2, created',
    'watch 1 at 4, DELETE a= at 3, PUT a=4 at 4',
  ]);
});

test('past events come in batches, and a watch is told of progress only from its start on', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 1, args: ['--watch-progress-ms', '100'] });
  using client = new EtcdClient(cluster.nodes);
  const base = await client.revision();
  for (const key of 'aabz') await client.put(key).value('1');
  using stream = await WatchStream.open(client);
  const next = async (count: number): Promise<readonly string[]> =>
    (await stream.next(count)).map((response) => inWords(response, base));

  stream.ask({ create_request: { ...ALL, start_revision: base + 1 } });
  expect(await next(2)).toEqual([
    'watch 0 at 0, created',
    'watch 0 at 4, PUT a=1 at 1, PUT a=1 at 2, PUT b=1 at 3',
  ]);
  stream.ask(
    { create_request: { ...ALL, start_revision: base + 100, progress_notify: true } },
    { progress_request: {} },
    { create_request: { ...ALL, progress_notify: true } },
  );
  expect(await next(4)).toEqual([
    'watch 1 at 4, created',
    'watch 2 at 4, created',
    'watch 2 at 4',
    'watch 2 at 4',
  ]);
});

test('a batch has at most 1,000 revisions, and its header is never ahead of its events', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 1 });
  using client = new EtcdClient(cluster.nodes);
  const base = await client.revision();
  for (let round = 0; round < 12; round += 1) {
    await Promise.all(Array.from({ length: 100 }, async () => await client.put('a').value('')));
  }
  for (let count = 0; count < 3; count += 1) await client.put('b').value(Buffer.alloc(700_000));
  using stream = await WatchStream.open(client);
  stream.ask({ create_request: { ...ALL, start_revision: base + 1 } });
  const [, ...batches] = await stream.next(4);
  expect(batches.map(({ header, events }) => [Number(header.revision) - base, events.length])).toEqual([
    [1_000, 1_000],
    [1_202, 202],
    [1_203, 1],
  ]);
});
