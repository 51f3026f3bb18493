/**
 * The boundaries and the order of the messages of streaming calls. Each test runs against Quorate and
 * against etcd 3.5 with the same expectations, and merges no messages. That version lacks `RangeStream`,
 * which range-stream.test.ts covers.
 *
 * @module-tag long
 * @module-tag newest-etcd
 */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import type { WatchResponse } from '../../src/etcd/schema/watch.ts';
import * as rpc from '../support/etcd/methods.ts';
import { etcdToCompareAccess } from '../support/programs/newest-etcd.ts';
import { Comparison, type Server } from './support/comparison.ts';
import { openMessages } from './support/messages.ts';
import { bytes, keys, ops, put } from './support/requests.ts';

let both: Comparison;

beforeAll(async () => {
  both = await Comparison.start(await etcdToCompareAccess());
});

afterAll(async () => await both[Symbol.asyncDispose]());

const text = (data: Uint8Array = bytes('')): string => Buffer.from(data).toString();

/** Returns the watch ID, the flags and the keys of a response. */
function summarize(response: WatchResponse): string {
  const flags = (['created', 'canceled', 'fragment'] as const).filter((flag) => response[flag]);
  return [response.watch_id, ...flags, ...response.events.map(({ kv }) => text(kv?.key))].join(' ');
}

describe.each([
  ['etcd', 0],
  ['Quorate', 1],
])('%s', (_name, index) => {
  let server: Server;
  beforeAll(() => {
    server = both.servers[index] ?? expect.unreachable('two servers');
  });

  async function write(...names: readonly string[]): Promise<number> {
    const { header } = await server.grpc.call(rpc.TXN, { success: names.map((name) => ops.put(name)) });
    return header?.revision ?? 0;
  }

  describe.each(['gRPC', 'JSON'] as const)('over %s', (via) => {
    test('a watch sends past revisions together, and then each revision by itself', async () => {
      const start_revision = await write('a');
      await write('b');
      using watch = openMessages(server, via, rpc.WATCH, {
        create_request: { ...keys('a', 'z'), start_revision },
      });
      expect((await watch.take(2)).map(summarize)).toEqual(['0 created', '0 a b']);
      const revisions = [await write('d', 'c'), await write('e')];
      const live = await watch.take(2);
      expect(live.map(summarize)).toEqual(['0 d c', '0 e']);
      expect(live.map(({ header }) => header?.revision)).toEqual(revisions);
    });

    test('watches are created, rejected and canceled in the order of the requests', async () => {
      using watch = openMessages(
        server,
        via,
        rpc.WATCH,
        { create_request: keys('a') },
        { create_request: keys('b', 'a') },
        { cancel_request: { watch_id: 9n } },
        { cancel_request: { watch_id: 0n } },
        { create_request: keys('a') },
      );
      expect((await watch.take(4)).map(summarize)).toEqual([
        '0 created',
        '-1 created canceled',
        '0 canceled',
        '1 created',
      ]);
      await write('a');
      expect((await watch.take(1)).map(summarize)).toEqual(['1 a']);
    });

    test('a compacted watch is created in one message and canceled in the next', async () => {
      const start_revision = await write('a');
      const revision = await write('a');
      await server.grpc.call(rpc.COMPACT, { revision });
      using watch = openMessages(server, via, rpc.WATCH, {
        create_request: { ...keys('a'), start_revision },
      });
      expect(await watch.take(2)).toMatchObject([
        { created: true, canceled: false, compact_revision: 0 },
        { created: false, canceled: true, compact_revision: revision, header: { revision: 0 } },
      ]);
    });

    test('renewals get one response each, in the order of the requests', async () => {
      const { ID } = await server.grpc.call(rpc.GRANT, { TTL: 60 });
      const requests = Array.from({ length: via === 'gRPC' ? 600 : 6 }, (_, at) => ({
        ID: at % 2 === 0 ? ID : BigInt(at),
      }));
      using renewals = openMessages(server, via, rpc.KEEP_ALIVE, ...requests);
      expect(await renewals.rest()).toMatchObject(
        requests.map((each) => ({ ...each, TTL: each.ID === ID ? 60 : 0 })),
      );
    });

    test('a snapshot ends with a message that has only its checksum', async () => {
      using snapshot = openMessages(server, via, rpc.SNAPSHOT, {});
      const messages = await snapshot.rest();
      const last = messages.pop();
      const hash = createHash('sha256');
      let remaining = messages.reduce((sum, { blob }) => sum + blob.length, 0);
      for (const { blob, remaining_bytes } of messages) {
        hash.update(blob);
        remaining -= blob.length;
        expect([remaining_bytes, blob.length > 0]).toEqual([remaining, true]);
      }
      expect(Buffer.from(last?.blob ?? []).toString('hex')).toBe(hash.digest('hex'));
      const { storageVersion } = await server.grpc.call(rpc.STATUS, {});
      expect(last).toMatchObject({ remaining_bytes: 0, version: storageVersion });
    });

    test('an observer gets one message for each value of the leader, and none for other candidates', async () => {
      await server.grpc.call(rpc.PUT, put(`${via}/1`, 'first'));
      using observer = openMessages(server, via, rpc.OBSERVE, { name: bytes(via) });
      const messages = await observer.take(1);
      await server.grpc.call(rpc.PUT, put(`${via}/2`, 'next'));
      for (const value of ['second', 'third']) await server.grpc.call(rpc.PUT, put(`${via}/1`, value));
      await server.grpc.call(rpc.DELETE, keys(`${via}/1`));
      messages.push(...(await observer.take(3)));
      expect(messages.map(({ kv }) => text(kv?.value))).toEqual(['first', 'second', 'third', 'next']);
    });
  });

  test('each progress request gets a response, after the events that it covers', async () => {
    using watch = openMessages(server, 'gRPC', rpc.WATCH, { create_request: keys('a') });
    await watch.take(1);
    const revision = await write('a');
    for (let count = 0; count < 4; count += 1) watch.send({ progress_request: {} });
    const messages = await watch.take(5);
    expect(messages.map(summarize)).toEqual(['0 a', '-1', '-1', '-1', '-1']);
    expect(new Set(messages.map(({ header }) => header?.revision))).toEqual(new Set([revision]));
  });

  test('the fragments of a revision are adjacent, and all but the last are marked', async () => {
    for (const key of ['f1', 'f2', 'f3']) await server.grpc.call(rpc.PUT, put(key, 'x'.repeat(1_200_000)));
    const create_request = { ...keys('f', 'g'), prev_kv: true, fragment: true };
    using watch = openMessages(server, 'gRPC', rpc.WATCH, { create_request }, { create_request });
    await watch.take(2);
    await server.grpc.call(rpc.DELETE, keys('f', 'g'));
    const responses = [await watch.take(3), await watch.take(3)].map((each) =>
      each.map(summarize).join(', '),
    );
    expect(responses.toSorted()).toEqual([
      '0 fragment f1, 0 fragment f2, 0 f3',
      '1 fragment f1, 1 fragment f2, 1 f3',
    ]);
  });

  test.each([
    ['', 'SERVING'],
    ['other', 'SERVICE_UNKNOWN'],
  ])('a health watch of the service "%s" begins with %s', async (service, status) => {
    using health = openMessages(server, 'gRPC', rpc.HEALTH_WATCH, { service });
    expect(await health.take(1)).toEqual([{ status }]);
  });

  test('a request with an unsupported compression is rejected', async () => {
    await expect(server.grpc.call(rpc.PUT, put('a'), { 'grpc-encoding': 'br' })).rejects.toMatchObject({
      code: 12,
      message: 'grpc: Decompressor is not installed for grpc-encoding "br"',
    });
  });
});

test('unlike etcd, Quorate rejects gzip', async () => {
  await expect(both.quorate.call(rpc.PUT, put('a'), { 'grpc-encoding': 'gzip' })).rejects.toMatchObject({
    code: 12,
    message: 'grpc: Decompressor is not installed for grpc-encoding "gzip"',
  });
});
