/** @module-tag long */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { SecuredNode, tokenOf } from './support/secured-node.ts';

const ENVIRONMENT = { ...process.env, ETCDCTL_API: '3' };

/** A `WatchRequest` that creates a watch for the key `w`, behind the prefix of gRPC. */
const WATCH = Buffer.concat([Buffer.of(0, 0, 0, 0, 5, 0x0a, 3, 0x0a, 1), Buffer.from('w')]);

/** Resolves when the node has answered that the watch exists. */
async function watching(session: ClientHttp2Session, headers = {}): Promise<ClientHttp2Stream> {
  session.on('error', () => {});
  const stream = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.Watch/Watch',
    'content-type': 'application/grpc',
    ...headers,
  });
  stream.write(WATCH);
  await once(stream, 'data');
  return stream;
}

test('a watch is canceled when the access token of its client is revoked', { tags: ['etcd'] }, async () => {
  await using node = await SecuredNode.start('user client all\nuser ops all\nuser former all\n');
  const session = node.connect();
  const revoked = await watching(session, { token: tokenOf('former') });
  const kept = await watching(session, { token: tokenOf('ops') });
  const ended = once(revoked, 'trailers');
  await node.revokeToken('former');
  const [status] = await ended;
  expect(status).toMatchObject({ 'grpc-message': 'etcdserver: invalid auth token' });
  const changed = once(kept, 'data');
  // `etcdctl` gets the token as the response to its name and password.
  const user = `--user=ops:${tokenOf('ops')}`;
  await promisify(execFile)('etcdctl', [...node.etcdctlFlags, user, 'put', 'w', '1'], { env: ENVIRONMENT });
  await changed;
});

test('a connection takes further calls while a response of 12 MB waits for its client', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const node = await cluster.leader();
  const body = Buffer.alloc(1_000_000);
  for (let count = 0; count < 12; count += 1) {
    await fetch(`http://${node.client}/v1/kv/k${count}`, { method: 'PUT', body });
  }
  const session = connect(`http://${node.client}`);
  const range = session.request({ ':method': 'POST', ':path': '/etcdserverpb.KV/Range' }).pause();
  // The keys from `k` to `l`.
  await once(range.end(Buffer.of(0, 0, 0, 0, 6, 0x0a, 1, 0x6b, 0x12, 1, 0x6c)), 'response');
  const next = session.request({ ':method': 'POST', ':path': '/grpc.health.v1.Health/Check' });
  const [headers] = await once(next.end(Buffer.alloc(5)), 'response');
  expect(headers).toMatchObject({ ':status': 200 });
  expect((await buffer(range)).length).toBeGreaterThan(12_000_000);
  session.destroy();
});

test('a node that stops tells its clients to go on at another one', async () => {
  await using cluster = await startCluster();
  const node = await cluster.leader();
  const session = connect(`http://${node.client}`);
  const stream = await watching(session);
  const told = once(session, 'goaway');
  const ended = once(stream, 'trailers');
  const closed = once(session, 'close');
  await node.stop();
  await told;
  const [status] = await ended;
  expect(status).toMatchObject({ 'grpc-message': 'etcdserver: server stopped' });
  await closed;
});
