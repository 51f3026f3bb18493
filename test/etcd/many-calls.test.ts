/** What gRPC clients do with one connection: any `:authority`, many open calls, many cancelled ones. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { EtcdConnection } from '../support/etcd/connection.ts';
import { frame, withPrefix } from '../support/etcd/grpc-frames.ts';
import { GRANT, KEEP_ALIVE, PUT, RANGE, WATCH } from '../support/etcd/methods.ts';
import { Cluster } from '../support/harness/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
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
  for (let created = 0; created < count; created += 1) {
    expect((await responses.next()).value).toMatchObject({ created: true, canceled: false });
  }
  return { stream, next: async () => (await responses.next()).value };
}

function hpackString(text: string): Buffer {
  return Buffer.concat([Buffer.of(text.length), bytes(text)]);
}

const DATA = 0;
const HEADERS = 1;
const RESET = 3;
const SETTINGS = 4;
const GOAWAY = 7;
const WINDOW_UPDATE = 8;
const END_STREAM = 1;
const END_HEADERS = 4;
const CANCEL = Buffer.of(0, 0, 0, 8);
/** `:method: POST`, `:scheme: http` and the name `:path` in HPACK. */
const POST_TO = Buffer.of(0x83, 0x86, 0x04);
const AUTHORITY = Buffer.concat([Buffer.of(0x01), hpackString('etcd')]);
const GET_A = Buffer.of(0, 0, 0, 0, 3, 0x0a, 1, 0x61);

/**
 * Connects without a client library, which would choose the order of the frames. The client of Node.js with
 * nghttp2 1.68 also gives up after 1,000 answers to calls that it has cancelled.
 */
function connectRaw({ nodes }: Cluster) {
  const [host = '', port] = (nodes[0]?.client ?? '').split(':');
  const socket = connect({ host, port: Number(port) }).on('error', () => {});
  onTestFinished(() => void socket.destroy());
  const received: { type: number; id: number; payload: Buffer }[] = [];
  let rest = Buffer.of();
  socket.on('data', (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 9 && rest.length >= 9 + rest.readUIntBE(0, 3)) {
      const payload = rest.subarray(9, 9 + rest.readUIntBE(0, 3));
      received.push({ type: rest.readUInt8(3), id: rest.readUInt32BE(5), payload });
      rest = rest.subarray(9 + payload.length);
    }
  });
  const send = (...frames: Buffer[]): void => void socket.write(Buffer.concat(frames));
  const begin = (id: number, { path }: { path: string }, authority: Buffer = AUTHORITY): void =>
    send(frame(HEADERS, END_HEADERS, id, Buffer.concat([POST_TO, hpackString(path), authority])));
  const answerTo = async (id: number): Promise<string> => {
    const answer = await waitFor('an answer', () =>
      received.find((each) => each.type === GOAWAY || (each.type === DATA && each.id === id)),
    );
    return answer.type === GOAWAY ? 'GOAWAY' : String(answer.payload);
  };
  const getA = async (id: number, authority?: Buffer): Promise<string> => {
    begin(id, RANGE, authority);
    send(frame(DATA, END_STREAM, id, GET_A));
    return await answerTo(id);
  };
  send(bytes('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), frame(SETTINGS, 0, 0, Buffer.of()));
  send(frame(WINDOW_UPDATE, 0, 0, Buffer.of(0x7f, 0, 0, 0)));
  return { socket, received, send, begin, answerTo, getA };
}

describe('with at most 20 calls on a connection', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await Cluster.start({ nodes: 1, args: ['--max-concurrent-streams', '20'] });
    using connection = new EtcdConnection(cluster.nodes[0]?.client ?? '');
    await connection.call(PUT, put('a', 'answered'));
  });
  afterAll(() => cluster.dispose());

  test.each([
    ['the list of Go client 3.5.0', Buffer.of(0x41), '#initially=[10.0.0.1:2379;10.0.0.2:2379]'],
    ['a URL', Buffer.of(0x41), 'http://127.0.0.1:2379/'],
    ['the name of a service', Buffer.of(0x41), 'etcd:2379'],
    ['empty', Buffer.of(0x41), ''],
    ['a path, with a literal name', Buffer.concat([Buffer.of(0x40), hpackString(':authority')]), '/a b'],
  ])('calls are served if their authority is %s', async (_what, name, authority) => {
    const { getA } = connectRaw(cluster);
    expect(await getA(1, Buffer.concat([name, hpackString(authority)]))).toContain('answered');
    // The second call refers to the authority by its index in the table of HPACK.
    expect(await getA(3, Buffer.of(0xbe))).toContain('answered');
  });

  test('data that comes after the end of its call costs neither the connection nor its window', async () => {
    const { begin, send, getA, received } = connectRaw(cluster);
    begin(1, RANGE);
    send(frame(DATA, 0, 1, Buffer.of(0, 0x7f, 0, 0, 0)));
    await waitFor('the rejection of a large request', () => received.find(({ type }) => type === RESET));
    received.length = 0;
    send(...Array<Buffer>(2_000).fill(frame(DATA, 0, 1, Buffer.alloc(1_000))));
    expect(await getA(3)).toContain('answered');
    const updates = received.filter(({ type, id }) => type === WINDOW_UPDATE && id === 0);
    const returnedBytes = updates.reduce((sum, { payload }) => sum + payload.readUInt32BE(), 0);
    expect(returnedBytes).toBeGreaterThan(1_980_000);
    expect(returnedBytes).toBeLessThanOrEqual(2_000_000);
  });

  test('a connection is closed after an error of the protocol', async () => {
    const { socket, send, getA, received } = connectRaw(cluster);
    await getA(1);
    send(frame(DATA, 0, 99, GET_A));
    await once(socket, 'close');
    expect(received.at(-1)?.type).toBe(GOAWAY);
  });

  test('a further call gets an error immediately, and works when another has been cancelled', async () => {
    const connection = connectTo(cluster);
    const watches = await Promise.all(
      Array.from({ length: 20 }, async () => await watching(connection, 'w')),
    );
    await expect(connection.call(RANGE, keys('a'))).rejects.toThrow('limit of 20 concurrent calls');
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
    const { begin, send, answerTo, getA, received } = connectRaw(cluster);
    begin(1, WATCH);
    send(frame(DATA, 0, 1, withPrefix(WATCH.request.encode({ create_request: { key: bytes('kept') } }))));
    await answerTo(1);
    const { ID } = await connection.call(GRANT, { TTL: 600 });
    const renewal = withPrefix(KEEP_ALIVE.request.encode({ ID }));
    for (let round = 0; round < 30; round += 1) {
      const ids = Array.from({ length: 100 }, (_, at) => 3 + 200 * round + 2 * at);
      for (const id of ids) {
        begin(id, KEEP_ALIVE);
        send(frame(DATA, 0, id, renewal));
      }
      if (round % 2 === 0) expect(await Promise.all(ids.map(answerTo))).not.toContain('GOAWAY');
      send(...ids.flatMap((id) => [frame(DATA, END_STREAM, id, Buffer.of()), frame(RESET, 0, id, CANCEL)]));
    }
    expect(await getA(6_003)).not.toBe('GOAWAY');
    received.length = 0;
    await connection.call(PUT, put('kept'));
    expect(await answerTo(1)).toContain('kept');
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
    for (const { next } of [...streams, ...Array<typeof many>(5_000).fill(many)]) {
      expect((await next())?.events).toHaveLength(1);
    }
  });
});
