/** What gRPC clients do with one connection: any `:authority`, many open calls, many cancelled ones. */
import { once } from 'node:events';
import { connect } from 'node:net';

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { Cluster } from '../support/harness/cluster.mjs';
import { EtcdConnection } from '../support/etcd/connection.ts';
import { GRANT, KEEP_ALIVE, PUT, RANGE, WATCH } from '../support/etcd/methods.ts';
import { bytes, keys, put } from './support/requests.ts';

function connectTo({ nodes }: Cluster): EtcdConnection {
  const connection = new EtcdConnection(nodes[0]?.client ?? '');
  onTestFinished(() => connection[Symbol.dispose]());
  return connection;
}

/** Resolves when the node has created this many watches of the key in one stream. */
async function watching(connection: EtcdConnection, key: string, count = 1) {
  const stream = connection.open(WATCH);
  const responses = stream.responses[Symbol.asyncIterator]();
  for (let sent = 0; sent < count; sent += 1) stream.send({ create_request: { key: bytes(key) } });
  for (let created = 0; created < count; created += 1)
    expect((await responses.next()).value).toMatchObject({ created: true, canceled: false });
  return { stream, next: async () => (await responses.next()).value };
}

function frame(type: number, flags: number, streamId: number, payload: Buffer): Buffer {
  return Buffer.concat([Buffer.of(0, 0, payload.length, type, flags, 0, 0, 0, streamId), payload]);
}

function hpackString(text: string): Buffer {
  return Buffer.concat([Buffer.of(text.length), bytes(text)]);
}

describe('with at most 20 calls on a connection', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await Cluster.start({ nodes: 1, args: ['--max-concurrent-streams', '20'] });
  });
  afterAll(() => cluster.dispose());

  test.each([
    ['the list of Go client 3.5.0', Buffer.of(0x41), '#initially=[10.0.0.1:2379;10.0.0.2:2379]'],
    ['a URL', Buffer.of(0x41), 'http://127.0.0.1:2379/'],
    ['the name of a service', Buffer.of(0x41), 'etcd:2379'],
    ['empty', Buffer.of(0x41), ''],
    ['a path, with a literal name', Buffer.concat([Buffer.of(0x40), hpackString(':authority')]), '/a b'],
  ])('calls are answered if their authority is %s', async (_what, name, authority) => {
    const [host = '', port] = (cluster.nodes[0]?.client ?? '').split(':');
    const socket = connect({ host, port: Number(port) });
    onTestFinished(() => void socket.destroy());
    await connectTo(cluster).call(PUT, put('a', 'answered'));
    const start = Buffer.concat([Buffer.of(0x83, 0x86, 0x04), hpackString(RANGE.path)]);
    const getA = Buffer.of(0, 0, 0, 0, 3, 0x0a, 1, 0x61);
    socket.write(Buffer.concat([bytes('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), frame(4, 0, 0, Buffer.of())]));
    // The second call refers to the authority by its index in the table of HPACK.
    for (const [id, field] of [
      [1, Buffer.concat([name, hpackString(authority)])],
      [3, Buffer.of(0xbe)],
    ] as const) {
      socket.write(Buffer.concat([frame(1, 4, id, Buffer.concat([start, field])), frame(0, 1, id, getA)]));
      let received = '';
      while (!received.includes('answered')) received += String((await once(socket, 'data'))[0]);
      expect(received).toContain('answered');
    }
  });

  test('a further call gets an error at once, and works when another has been cancelled', async () => {
    const connection = connectTo(cluster);
    const watches = await Promise.all(
      Array.from({ length: 20 }, async () => await watching(connection, 'w')),
    );
    await expect(connection.call(RANGE, keys('a'))).rejects.toThrow('20 open calls, its limit');
    watches[0]?.stream.cancel();
    await watches[0]?.stream.status.catch(() => {});
    await connection.call(RANGE, keys('a'));
  });
});

describe('with the default settings', { tags: ['long'] }, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await Cluster.start({ nodes: 1 });
  });
  afterAll(() => cluster.dispose());

  test('a connection keeps its watch while 3,000 other streams are cancelled', async () => {
    const connection = connectTo(cluster);
    const watch = await watching(connection, 'kept');
    const { ID } = await connection.call(GRANT, { TTL: 600 });
    const renewOnce = async (): Promise<void> => {
      for (let count = 0; count < 60; count += 1) {
        const stream = connection.open(KEEP_ALIVE);
        stream.send({ ID });
        if (count % 2 === 0) await stream.responses[Symbol.asyncIterator]().next();
        stream.cancel();
      }
    };
    await Promise.all(Array.from({ length: 50 }, renewOnce));
    await connection.call(PUT, put('kept'));
    expect((await watch.next())?.events).toHaveLength(1);
  });

  test('one connection has 1,500 streams, 5,000 watches in another, and 2,000 writes in flight', async () => {
    const connection = connectTo(cluster);
    const streams = await Promise.all(
      Array.from({ length: 1_500 }, async () => await watching(connection, 'w')),
    );
    const many = await watching(connection, 'w', 5_000);
    await Promise.all(
      Array.from({ length: 2_000 }, async (_, at) => await connection.call(PUT, put(`p${at}`))),
    );
    await connection.call(PUT, put('w'));
    for (const { next } of [...streams, ...Array<typeof many>(5_000).fill(many)])
      expect((await next())?.events).toHaveLength(1);
  });
});
