/**
 * What a connection can make a node hold through the etcd API, with and without credentials.
 * @module-tag long
 */
import { once } from 'node:events';
import { type ClientRequest, type IncomingMessage, request } from 'node:http';
import { type ClientHttp2Session, connect, constants, type Settings } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { withPrefix } from '../support/etcd/grpc-frames.ts';
import { Cluster } from '../support/harness/cluster.ts';
import { SecuredNode, tokenOf } from './support/secured-node.ts';

const MIB = 1024 * 1024;
const LOG_IN = '/etcdserverpb.Auth/Authenticate';
const ATTACKER = '127.0.0.2';
/** A field of 1 MiB that no message has. */
const PADDING = Buffer.concat([Buffer.of(0x7a, 0x80, 0x80, 0x40), Buffer.alloc(MIB)]);

function padded(...fields: readonly number[]): Buffer {
  return withPrefix(Buffer.concat([Buffer.from(fields), PADDING]));
}

/** Unlike `once`, this does not reject if an error comes first. */
async function closed(emitter: NodeJS.EventEmitter): Promise<void> {
  await new Promise((resolve) => {
    emitter.on('error', () => {}).once('close', resolve);
  });
}

describe('on a node with TLS', () => {
  let node: SecuredNode;
  beforeAll(async () => {
    node = await SecuredNode.start('user ops all\nuser client all\n');
  });
  afterAll(() => node[Symbol.asyncDispose]());

  test('a connection without credentials gets 16 calls, and one with a token gets more', async () => {
    const anonymous = node.connect();
    const known = node.connect();
    const calls = Array.from({ length: 17 }, () => node.open(null, 'Auth/Authenticate', anonymous));
    await calls.at(-1)?.closed;
    expect(calls.map(({ stream }) => stream.closed).indexOf(true)).toBe(16);
    expect(calls.at(-1)?.stream.rstCode).toBe(constants.NGHTTP2_REFUSED_STREAM);
    expect(await node.open('ops', 'KV/Put', known).end({ 1: 'a' })).toBe('OK');
    const more = Array.from({ length: 40 }, () => node.open(null, 'Auth/Authenticate', known));
    expect(await more.at(-1)?.end({ 1: 'ops', 2: tokenOf('ops') })).toBe('OK');
  });

  test('a request without credentials may have only 4 KiB, over gRPC and as JSON', async () => {
    const call = node.open(null, 'Auth/Authenticate', node.connect());
    call.stream.write(withPrefix(Buffer.alloc(5_000)));
    expect(await call.status).toBe('etcdserver: request is too large');
    await call.closed;
    const { text } = await node.http(null, '/v3/auth/authenticate', { name: 'x'.repeat(5_000) });
    expect(text).toContain('request is too large');
  });

  test.each([
    ['HEAD', LOG_IN, {}],
    ['HEAD', '/etcdserverpb.KV/Put', {}],
    ['HEAD', '/etcdserverpb.KV/Put', { token: tokenOf('ops') }],
    ['GET', LOG_IN, {}],
  ])('a call with the method %s to %s is rejected and closed', async (method, path, more) => {
    const stream = node
      .connect()
      .request({ ':method': method, ':path': path, ...more }, { endStream: false });
    const ended = closed(stream.resume());
    stream.write(withPrefix(PADDING));
    const [headers] = await once(stream, 'response');
    expect(headers).toMatchObject({ ':status': 405 });
    await ended;
  });

  test('a completed call is closed even if its client never ends it', async () => {
    const call = node.open('ops', 'KV/Put').send({ 1: 'a' });
    expect(await call.status).toBe('OK');
    await call.closed;
  });

  test.each([
    ['as they are sent', { a: '~'.repeat(30_000) }],
    ['only after decompression', { a: Array.from({ length: 20 }, () => 'x'.repeat(2_000)) }],
  ])('headers that are too large %s end the connection', async (_how, headers) => {
    const session = node.connect();
    session.request({ ':method': 'POST', ':path': LOG_IN, ...headers }).on('error', () => {});
    await closed(session);
  });

  test('calls that stall end at their deadline, but a silent stream stays open', async () => {
    const anonymous = node.open(null, 'Auth/Authenticate', node.connect());
    const unread = node.open(null, 'grpc.health.v1.Health/Check', node.connect({ initialWindowSize: 0 }));
    const health = node.open(null, 'grpc.health.v1.Health/Watch', node.connect()).send({});
    const silent = node.open('ops', 'Watch/Watch');
    const unary = node.open('ops', 'KV/Put');
    const partial = node.open('ops', 'Watch/Watch');
    unread.send({}).stream.end();
    partial.stream.write(Buffer.of(0, 0, 0, 0, 9, 1));
    for (const call of [unary, partial]) expect(await call.status).toBe('etcdserver: request timed out');
    await Promise.all([anonymous, unread, unary, partial].map((call) => call.closed));
    expect(health.stream.closed).toBe(false);
    await health.receives('\u0008\u0001');
    await silent.send({ 1: { 1: 'watched' } }).receives('\u0018\u0001');
  });
});

describe('on a node with 8 MiB for requests', { tags: ['linux'] }, () => {
  let cluster: Cluster;
  let at: { readonly host: string; readonly port: number };
  beforeAll(async () => {
    cluster = await Cluster.start({ nodes: 1, args: ['--client-memory-bytes', `${24 * MIB}`] });
    const [host = '', port] = (await cluster.leader()).client.split(':');
    at = { host, port: Number(port) };
  });
  afterAll(() => cluster.dispose());

  function attacker(settings: Settings = {}): ClientHttp2Session {
    const createConnection = () => connectTcp({ ...at, localAddress: ATTACKER });
    const session = connect(`http://${at.host}:${at.port}`, { createConnection, settings });
    onTestFinished(() => session.destroy());
    return session.on('error', () => {});
  }

  test.each([
    ['/grpc.health.v1.Health/Watch', Buffer.of()],
    ['/v3electionpb.Election/Observe', Buffer.of(0x0a, 1, 0x65)],
  ])('%s discards the data after its request, and stays open', async (path, message) => {
    const stream = attacker().request({ ':method': 'POST', ':path': path });
    const ended = closed(stream.resume()).then(() => 'closed');
    stream.write(withPrefix(message));
    for (let sentMib = 0; sentMib < 40; sentMib += 1) {
      const written = new Promise((resolve) => stream.write(padded(), () => resolve('open')));
      expect(await Promise.race([ended, written])).toBe('open');
    }
    expect(stream.closed).toBe(false);
  });

  /** Resolves when the node has closed the connection of these calls. */
  async function calls(count: number, path: string, body: Buffer, settings?: Settings): Promise<void> {
    const session = attacker(settings);
    for (let begun = 0; begun < count; begun += 1) {
      const stream = session.request({ ':method': 'POST', ':path': path });
      stream.on('error', () => {}).resume();
      if (body.length > 0) stream.write(body);
    }
    await closed(session);
  }

  /**
   * Resolves when the node has closed one of these connections. Each begins when the one before is answered.
   */
  async function jsonWatches(count: number): Promise<void> {
    const ends: Promise<void>[] = [];
    for (let begun = 0; begun < count; begun += 1) {
      const sent = request({
        ...at,
        localAddress: ATTACKER,
        agent: false,
        method: 'POST',
        path: '/v3/watch',
      });
      onTestFinished(() => void sent.destroy());
      ends.push(closed(sent));
      sent.end(`{"create_request":{"key":"YQ=="}${' '.repeat(MIB)}}`);
      await new Promise((resolve) => {
        sent.once('response', (response) => resolve(response.resume())).once('close', resolve);
      });
    }
    await Promise.race(ends);
  }

  test.each([
    ['calls without a message', () => calls(1_000, '/etcdserverpb.KV/Put', Buffer.alloc(0))],
    ['watches with a padded request', () => calls(9, '/etcdserverpb.Watch/Watch', padded(10, 3, 10, 1, 97))],
    ['padded calls that wait for a lock', () => calls(10, '/v3lockpb.Lock/Lock', padded(10, 1, 97))],
    ['JSON watches with a padded request', () => jsonWatches(5)],
    [
      'renewals whose responses it does not read',
      () => calls(20, '/etcdserverpb.Lease/LeaseKeepAlive', Buffer.alloc(5 * 256), { initialWindowSize: 0 }),
    ],
  ])('a client that holds them with %s is disconnected, and an older upload is not', async (_way, attack) => {
    const upload = request({ ...at, agent: false, method: 'PUT', path: '/v1/kv/honest' });
    const status = statusOf(upload);
    await new Promise((resolve) => {
      upload.write(Buffer.alloc(MIB / 4), resolve);
    });
    // On a busy machine an attack can outlast the 5 s for which a body may be silent.
    const progress = setInterval(() => upload.write('x'), 1_000);
    await attack().finally(() => clearInterval(progress));
    upload.end();
    expect(await status).toBe(200);
  });

  test('calls that have finished hold nothing, however they finished', async () => {
    const session = attacker();
    const ways = [padded(10, 1, 97), withPrefix(Buffer.alloc(2 * MIB)), padded().subarray(0, MIB / 2)];
    for (const body of Array.from({ length: 10 }, () => ways).flat()) {
      const stream = session.request({ ':method': 'POST', ':path': '/etcdserverpb.KV/Range' });
      await closed(stream.resume().end(body));
    }
    expect(session.destroyed).toBe(false);
  });
});

test('a web page can do no more through the etcd API than through /v1', async () => {
  const origin = 'https://console.example.org';
  await using cluster = await startCluster({ nodes: 1, args: ['--allowed-origins', origin] });
  const url = `http://${(await cluster.leader()).client}`;
  const post = async (path: string, headers: Record<string, string>): Promise<number | undefined> =>
    await statusOf(request(`${url}${path}`, { method: 'POST', headers, agent: false }).end('{"key":"YQ=="}'));
  const paths = [
    'kv/compaction',
    'kv/put',
    'kv/txn',
    'kv/deleterange',
    'kv/lease/revoke',
    'cluster/member/add',
  ];
  const more = ['cluster/member/remove', 'maintenance/snapshot', 'maintenance/transfer-leadership'];
  const rejected = [...paths, ...more].flatMap((path) => [`/v3/${path}`, `/v3beta/${path}`]);
  for (const path of ['/v1/compact', '/v1/init', ...rejected]) {
    expect(await post(path, { origin }), path).toBe(403);
  }
  expect(await post('/v3/kv/range', { origin })).toBe(200);
  expect(await post('/v3/kv/put', { origin, 'quorate-request': '1' })).toBe(200);
  expect(await post('/v3/kv/put', {})).toBe(200);
  // A proxy may pass a page's request on over HTTP/2.
  const session = connect(url);
  const stream = session.request({ ':method': 'POST', ':path': '/etcdserverpb.KV/Compact', origin });
  const [headers] = await once(stream.end(Buffer.alloc(5)), 'response');
  expect(headers).toMatchObject({ 'grpc-status': '7' });
  session.destroy();
});

/** Returns undefined if the connection closes without a response. */
async function statusOf(sent: ClientRequest): Promise<number | undefined> {
  return await new Promise((resolve) => {
    sent.once('response', (response: IncomingMessage) => resolve(response.resume().statusCode));
    sent.on('error', () => resolve(undefined));
  });
}
