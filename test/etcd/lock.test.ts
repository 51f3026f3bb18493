import { expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { EtcdConnection } from '../support/etcd/connection.ts';
import * as rpc from '../support/etcd/methods.ts';
import { waitFor } from '../support/harness/wait-for.ts';

const name = Buffer.from('job');
const textOf = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

async function grant(connection: EtcdConnection, ...ids: readonly bigint[]): Promise<void> {
  for (const ID of ids) await connection.call(rpc.GRANT, { ID, TTL: 60 });
}

test('a lock passes to the next one in the wait queue, but not to a client that has gone', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  const places = async (count: number): Promise<void> => {
    await waitFor(`${count} places`, async () => {
      let found = 0;
      for await (const _ of db.scan({ prefix: 'job/' })) found += 1;
      return found === count ? true : undefined;
    });
  };
  const [first, other] = cluster.nodes;
  using connection = new EtcdConnection(first?.client ?? '');
  using gone = new EtcdConnection(other?.client ?? '');
  await grant(connection, 16n, 17n, 18n);

  expect(textOf((await connection.call(rpc.LOCK, { name, lease: 16n })).key)).toBe('job/10');
  const second = gone.call(rpc.LOCK, { name, lease: 17n }).catch(() => 'gone');
  await places(2);
  const third = connection.call(rpc.LOCK, { name, lease: 18n });
  await places(3);

  // A node removes a place only if it has applied the write that made it. This read waits for that.
  await gone.call(rpc.RANGE, { key: name });
  gone[Symbol.dispose]();
  await places(2);
  expect(await second).toBe('gone');
  await connection.call(rpc.UNLOCK, { key: Buffer.from('job/10') });
  expect(textOf((await third).key)).toBe('job/12');
});

test('a leader that proclaims without naming its lease still expires with that lease', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  using connection = new EtcdConnection((await cluster.leader()).client);
  await grant(connection, 16n);
  const { leader } = await connection.call(rpc.CAMPAIGN, { name, lease: 16n });
  await connection.call(rpc.PROCLAIM, { leader: { ...leader, lease: 0n }, value: name });
  await connection.call(rpc.REVOKE, { ID: 16n });
  await expect(connection.call(rpc.LEADER, { name })).rejects.toThrow('election: no leader');
});

test('observers see every leader of an election and what it proclaims', { tags: ['long'] }, async () => {
  await using cluster = await startCluster();
  using connection = new EtcdConnection(cluster.nodes[0]?.client ?? '');
  await grant(connection, 16n, 17n);
  await expect(connection.call(rpc.LEADER, { name })).rejects.toThrow('election: no leader');
  const observation = connection.open(rpc.OBSERVE);
  observation.send({ name });
  const observed: string[] = [];
  const observing = (async () => {
    for await (const { kv } of observation.responses) observed.push(textOf(kv?.value));
  })().catch(() => {});
  const seen = async (...values: readonly string[]): Promise<void> => {
    await waitFor(values.join(), () => (observed.length >= values.length ? true : undefined));
    expect(observed).toEqual(values);
  };

  const { leader } = await connection.call(rpc.CAMPAIGN, { name, lease: 16n, value: Buffer.from('a') });
  await seen('a');
  const next = connection.call(rpc.CAMPAIGN, { name, lease: 17n, value: Buffer.from('b') });
  await connection.call(rpc.PROCLAIM, { leader, value: Buffer.from('A') });
  await seen('a', 'A');
  await connection.call(rpc.RESIGN, { leader });
  expect(textOf((await next).leader?.key)).toBe('job/11');
  await seen('a', 'A', 'b');
  await expect(connection.call(rpc.PROCLAIM, { leader, value: name })).rejects.toThrow(
    'election: not leader',
  );
  observation.cancel();
  await observing;
});
