/**
 * Sends etcd 3.5 and Quorate the largest requests, and those with the largest responses, and expects the same
 * responses.
 * @module-tag etcd
 * @module-tag newest-etcd
 * @module-tag long
 */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';

import type { PartialMessage } from '../../src/etcd/protobuf/message.ts';
import type { RequestOp } from '../../src/etcd/schema/kv.ts';
import { NO_SPONTANEOUS_ELECTION, startCluster } from '../support/cluster.ts';
import { EtcdConnection, Rejection } from '../support/etcd/connection.ts';
import { DELETE, PUT, RANGE, type Rpc, TXN } from '../support/etcd/methods.ts';
import { Cluster } from '../support/harness/cluster.ts';
import { etcdToCompareAccess } from '../support/programs/newest-etcd.ts';
import { EtcdProcess } from './support/etcd-process.ts';
import { keys, ops, put } from './support/requests.ts';

type Op = PartialMessage<RequestOp>;

const KIB = 1024;

let etcd: EtcdProcess;
let cluster: Cluster;
let servers: readonly EtcdConnection[];

beforeAll(async () => {
  // Responses may use 32 MiB, so the larger ones below pass only if they are streamed.
  const args = ['--client-memory-bytes', `${48 * KIB * KIB}`];
  const program = await etcdToCompareAccess();
  [etcd, cluster] = await Promise.all([EtcdProcess.start(program), Cluster.start({ nodes: 1, args })]);
  servers = [etcd.client, cluster.nodes[0]?.client ?? ''].map((address) => new EtcdConnection(address));
  for (const server of servers) await server.call(RANGE, keys('a'));
});
afterAll(async () => {
  for (const server of servers) server[Symbol.dispose]();
  await Promise.all([etcd[Symbol.asyncDispose](), cluster.dispose()]);
});

/** Returns a response without the ids of its server, and with hashes in place of long keys and values. */
function comparable(value: unknown): unknown {
  if (value instanceof Uint8Array) {
    return value.length < 32 ? Buffer.from(value).toString() : createHash('sha1').update(value).digest('hex');
  }
  if (Array.isArray(value)) return value.map(comparable);
  if (typeof value !== 'object' || value === null) return value;
  if ('cluster_id' in value && 'revision' in value) return value.revision;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, comparable(each)]));
}

/** Expects equal responses, or the same error if `error` is given. */
async function same<Request, Response>(
  rpc: Rpc<Request, Response>,
  request: PartialMessage<Request>,
  error?: string,
): Promise<void> {
  const [theirs, ours] = await Promise.all(
    servers.map(
      async (server) =>
        await server
          .call(rpc, request)
          .then(comparable, (failure: unknown) =>
            failure instanceof Rejection ? failure.message : String(failure),
          ),
    ),
  );
  expect(typeof theirs === 'string' ? theirs : undefined).toBe(error);
  expect(ours).toEqual(theirs);
}

async function fill(prefix: string, count: number, valueBytes: number): Promise<void> {
  for (let at = 0; at < count; at += 1) {
    const name = `${prefix}${String((at * 7) % count).padStart(3, '0')}`;
    await same(PUT, { ...put(name), value: Buffer.alloc(valueBytes, name) });
  }
}

test('150 values of 900 KiB are listed in one response, and deleted with their previous records', async () => {
  await fill('s/', 150, 900 * KIB);
  await same(RANGE, keys('s/', 's0', { limit: 10_000 }));
  await same(DELETE, { ...keys('s/', 's0'), prev_kv: true });
}, 120_000);

test('a streamed range has the limit, order and filter of its request, also as JSON', async () => {
  await fill('r/', 30, 100 * KIB);
  await same(RANGE, keys('r/', 'r0', { limit: 25, sort_order: 'DESCEND' }));
  await same(RANGE, keys('r/', 'r0', { limit: 25, sort_target: 'MOD', sort_order: 'DESCEND' }));
  await same(RANGE, keys('r/', 'r0', { sort_target: 'VALUE', sort_order: 'DESCEND' }));
  const { header } = (await servers[0]?.call(RANGE, keys('a'))) ?? {};
  await same(RANGE, keys('r/', 'r0', { limit: 25, min_mod_revision: (header?.revision ?? 0) - 24 }));
  const body = JSON.stringify(
    TXN.request.toJson({ success: [ops.range('r/', 'r0'), ops.range('r/', 'r0')] }),
  );
  const [theirs, ours] = await Promise.all(
    [etcd.client, cluster.nodes[0]?.client].map(async (address) => {
      const response = await fetch(`http://${address}/v3/kv/txn`, { method: 'POST', body });
      return comparable(TXN.response.fromJson(JSON.parse(await response.text())));
    }),
  );
  expect(ours).toEqual(theirs);
});

test('the steps of a transaction return large records as they were at that step', async () => {
  await fill('t/', 12, 1_000 * KIB);
  const singles = Array.from({ length: 13 }, (_, at) => ops.range(`t/${String(at).padStart(3, '0')}`));
  await same(TXN, { success: singles });
  await same(TXN, {
    success: [
      ops.put('t/001', 'new', { prev_kv: true }),
      ops.delete('t/003', 't/005', true),
      ops.range('t/', 't0'),
      ops.range('t/', 't0', { limit: 6, sort_order: 'DESCEND' }),
      ops.range('t/', 't0', { sort_target: 'MOD', sort_order: 'ASCEND' }),
      ops.nested(...singles, ops.put('t/0055', 'added', { prev_kv: true })),
      ops.delete('t/002', 't/005', true),
      ops.delete('t/006', 't0', true),
      ops.range('t/', 't0'),
    ],
  });
}, 120_000);

test('a key may have 32 KiB, and only the size of a request limits values', async () => {
  for (const length of [5_000, 16_384, 32 * KIB]) {
    const key = 'k'.repeat(length);
    await same(PUT, put(key, 'long key'));
    await same(TXN, { success: [ops.range(key)] });
  }
  await same(PUT, put('kv', 'v'.repeat(1_570_000)));
  await same(PUT, put('kv', 'v'.repeat(1_573_000)), 'etcdserver: request is too large');
  await same(DELETE, { ...keys('k'.repeat(32 * KIB)), prev_kv: true });
  // docs/reference/etcd-compatibility.md lists this difference.
  for (const length of [32 * KIB + 1, 1_500_000]) {
    await expect(servers[1]?.call(PUT, put('k'.repeat(length), ''))).rejects.toThrow('request is too large');
  }
  await same(RANGE, keys('k', 'l'));
});

function nestedDeeply(levels: number): Op {
  return levels === 0 ? ops.put('deep') : ops.nested(nestedDeeply(levels - 1));
}

function nestedWidely(outer: number, inner: number): Op[] {
  return Array.from({ length: outer }, (_, at) => ops.nested(...ops.puts(inner, `n/${at}/`)));
}

test('the operations of nested transactions are counted as in etcd', async () => {
  const tooMany = 'etcdserver: too many operations in txn request';
  await same(TXN, { success: [nestedDeeply(127)] });
  await same(TXN, { success: [nestedDeeply(128)] }, tooMany);
  await same(TXN, { success: nestedWidely(64, 64), failure: nestedWidely(64, 64) });
  await same(TXN, { success: nestedWidely(64, 65) }, tooMany);
  // docs/reference/etcd-compatibility.md lists this difference.
  const reads = ops.nested(...Array<Op>(40).fill(ops.nested(...Array<Op>(40).fill(ops.range('a')))));
  await expect(servers[1]?.call(TXN, { success: Array<Op>(8).fill(reads) })).rejects.toThrow(tooMany);
});

test('raised limits apply on every node, and long keys survive a restart', async () => {
  const args = ['--max-txn-ops', '5000', '--max-request-bytes', `${4 * KIB * KIB}`];
  // 5,000 operations block a new leader for up to 250 ms, which is close to the default election timeout.
  await using raised = await startCluster({ nodes: 3, args: [...args, ...NO_SPONTANEOUS_ELECTION] });
  const leader = await raised.leader();
  const follower = raised.nodes.find((node) => node !== leader) ?? leader;
  const key = 'k'.repeat(32 * KIB);
  {
    using connection = new EtcdConnection(follower.client);
    await connection.call(TXN, { success: ops.puts(5_000, 'p') });
    await connection.call(TXN, { success: [nestedDeeply(128)] });
    await connection.call(PUT, put(key, 'v'.repeat(2_000_000)));
    await expect(connection.call(TXN, { success: ops.puts(5_001, 'p') })).rejects.toThrow(
      'too many operations',
    );
  }
  await follower.kill9();
  await follower.start();
  using connection = new EtcdConnection(follower.client);
  expect((await connection.call(RANGE, keys(key))).kvs[0]?.value.length).toBe(2_000_000);
}, 120_000);
