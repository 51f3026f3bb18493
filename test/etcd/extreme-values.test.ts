/**
 * A request with extreme values gets a response on every way in, and the other requests of its connection do
 * too.
 */
import { once } from 'node:events';
import { pack } from 'msgpackr';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { MAX_SERVER_FRAME_BYTES } from '../../src/wire/defaults.ts';
import { ADMIN_REQUEST_HEADER } from '../../src/wire/http/headers.ts';
import { decodeServerFrame } from '../../src/wire/messages/client-codec.ts';
import { encodeOperation } from '../../src/wire/operations/operation-codec.ts';
import { EtcdConnection } from '../support/etcd/connection.ts';
import { MEMBER_ADD, PUT, RANGE, type Rpc, TXN, WATCH } from '../support/etcd/methods.ts';
import { Cluster } from '../support/harness/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { openSocketWithHello } from '../support/wire-client.ts';
import { exact, type Fields } from './fuzz/requests.ts';
import { responseOf } from './fuzz/transports.ts';
import { bytes, keys, ops, put } from './support/requests.ts';

const MAX = 2n ** 63n - 1n;
const key = bytes('a');
const LONG = Buffer.alloc(65_536, 'a');
const LONGEST = LONG.subarray(0, 32 * 1_024);

let cluster: Cluster;
let address = '';
let grpc: EtcdConnection;

beforeAll(async () => {
  cluster = await Cluster.start({ nodes: 1 });
  address = cluster.nodes[0]?.client ?? '';
  grpc = new EtcdConnection(address);
  await grpc.call(PUT, put('a', 'one'));
});
afterAll(async () => {
  grpc[Symbol.dispose]();
  await cluster.dispose();
});

const holds = (compare: Fields): Fields => ({ compare: [{ key, ...compare }] });
const GREATER = 1;
const LESS = 2;
const MOD = 2;
const FOUND = /"value":"b25l"/u;
const HOLDS = /"succeeded":true/u;
const FAILS = /^\{"header":\{[^}]*\}\}$/u;
const nested = (depth: number): Fields => ({
  success: depth === 0 ? [] : [{ request_txn: nested(depth - 1) }],
});

const CASES: readonly (readonly [string, Rpc<unknown, unknown>, Fields, RegExp])[] = [
  ['version = -1', TXN, holds({ version: -1n }), FAILS],
  ['version > -1', TXN, holds({ version: -1n, result: GREATER }), HOLDS],
  ['version = 2^53', TXN, holds({ version: 2n ** 53n }), FAILS],
  ['a comparison of a key of 32 KiB', TXN, holds({ key: LONGEST, version: 0n }), HOLDS],
  ['a comparison of a key of 64 KiB', TXN, holds({ key: LONG, version: 0n }), /request is too large/u],
  [
    'a range up to a key of 32 KiB',
    TXN,
    { success: [{ request_range: { key, range_end: LONGEST } }] },
    FOUND,
  ],
  [
    'a range up to a key of 64 KiB',
    TXN,
    { success: [{ request_range: { key, range_end: LONG } }] },
    /request is too large/u,
  ],
  ['a read that is nested too deep', TXN, nested(130), /too many operations/u],
  ['a negative revision', TXN, { success: [{ request_range: { key, revision: -MAX } }] }, /compacted/u],
  [
    'mod < MaxInt64',
    TXN,
    { ...holds({ target: MOD, result: LESS, mod_revision: MAX }), success: [ops.put('b')] },
    HOLDS,
  ],
  [
    'a range before the deletion of an empty range',
    TXN,
    { success: [ops.range('a', 'b'), ops.delete('a', 'a')] },
    FOUND,
  ],
  ['the highest limit', RANGE, { key, range_end: bytes('z'), limit: MAX }, FOUND],
  ['the highest filter', RANGE, { key, range_end: bytes('z'), max_mod_revision: MAX }, FOUND],
  ['the highest revision', RANGE, { key, revision: MAX }, /future revision/u],
  [
    'a name of 100 KB in an error',
    MEMBER_ADD,
    { peerURLs: [`http://${'N!'.repeat(50_000)}@h:1`] },
    /"code"/u,
  ],
];

test.for(CASES)('%s is served over gRPC and as JSON', async ([, rpc, request, expected]) => {
  for (const via of ['gRPC', 'JSON'] as const) {
    const [, response] = await Promise.all([
      grpc.call(RANGE, keys('a')),
      responseOf({ address, grpc }, { rpc, via, request }),
      grpc.call(PUT, put('c')),
    ]);
    expect(JSON.stringify(response)).toMatch(expected);
  }
});

test('large reads that arrive together are all served', async () => {
  const compare = [{ key, target: 'VALUE', value: Buffer.alloc(60_000) }] as const;
  await Promise.all(Array.from({ length: 100 }, async () => await grpc.call(TXN, { compare })));
});

test('a watch of the far future, as grpc-proxy opens it, has the current revision and disturbs no other', async () => {
  const { header } = await grpc.call(RANGE, keys('w'));
  const now = header?.revision ?? 0;
  const stream = grpc.open({ ...WATCH, request: exact(WATCH.request) });
  stream.send({ create_request: { key: bytes('w'), start_revision: MAX - 2n, watch_id: MAX } });
  stream.send({ create_request: { key: bytes('w'), watch_id: MAX - 1n } });
  const seen: unknown[] = [];
  for await (const { watch_id: id, events, header: head } of stream.responses) {
    seen.push([id, head?.revision, events.length]);
    if (seen.length === 2) await grpc.call(PUT, put('w'));
    // As in etcd, a progress request gets no answer while a watch waits for its start.
    if (seen.length === 3) stream.send({ cancel_request: { watch_id: MAX } });
    if (seen.length === 4) stream.send({ progress_request: {} });
    if (seen.length === 5) break;
  }
  stream.cancel();
  expect(seen).toEqual([
    [MAX, now, 0],
    [MAX - 1n, now, 0],
    [MAX - 1n, now + 1, 1],
    [MAX, now + 1, 0],
    [-1n, now + 1, 0],
  ]);
});

test('over a WebSocket, a request with an invalid field fails, and the others of its frame are served', async () => {
  const WRITE = 1;
  const READ = 2;
  const WATCHES = 5;
  const GET = 1;
  const READ_TXN = 4;
  const read = (id: number, minRevision: unknown, query: unknown = [GET, [key]]) => [
    READ,
    id,
    5_000,
    0,
    minRevision,
    query,
  ];
  const writes = encodeOperation({ type: 'compact', revision: 1 });
  const invalid = [
    read(1, -1),
    read(2, 2 ** 63),
    read(3, MAX),
    read(4, 0.5),
    read(5, 0, [READ_TXN, writes]),
    read(6, 0, [99]),
    [WRITE, 7, 2 ** 31, 0, 0, writes],
    [WATCHES, 8, [key, null], 0, 0, false, 0, 1],
  ];
  const socket = await openSocketWithHello(address);
  const heard = new Map<number, string>();
  socket.on('message', (data: Buffer) => {
    const frame = decodeServerFrame(data, { maxFrameBytes: MAX_SERVER_FRAME_BYTES });
    for (const each of frame.ok ? frame.value : []) {
      if ('id' in each) heard.set(each.id, each.type === 'failed' ? each.code : each.type);
    }
  });
  // The node decodes a large frame in another way than a small one.
  for (const last of [read(9, 0), read(9, 0, [GET, Array<Buffer>(20).fill(LONG.subarray(0, 4_096))])]) {
    heard.clear();
    socket.send(pack([...invalid, last]));
    await waitFor('the responses', () => heard.has(9) || heard.has(0) || undefined);
    expect([...heard.values()]).toEqual([...invalid.map(() => 'INVALID_ARGUMENT'), 'readResponse']);
  }
  // Without an id there is no request that could fail.
  socket.send(pack([read(0, 0)]));
  await once(socket, 'close');
  expect(heard.get(0)).toBe('FRAME_INVALID');
});

test('every number in a request to /v1 gets a response or a client error', async () => {
  const numbers = [-MAX - 2n, -1n, 0n, 2n ** 31n, 2n ** 53n - 1n, 2n ** 53n, MAX, MAX + 1n];
  const targets = [
    ...['atRevision', 'timeoutMs', 'level=bounded&maxStalenessMs'].map((name) => `GET kv/a?${name}`),
    ...['limit', 'minModRevision', 'maxCreateRevision'].map((name) => `GET kv/?${name}`),
    ...['ifRevision', 'ifVersion', 'lease'].map((name) => `PUT kv/h?${name}`),
    'POST kv/n?increment',
    'POST compact?revision',
  ];
  for (const target of targets) {
    const [method = '', path] = target.split(' ');
    for (const number of numbers) {
      const response = await fetch(`http://${address}/v1/${path}=${number}`, {
        method,
        headers: { [ADMIN_REQUEST_HEADER]: '1' },
      });
      expect(response.status, `${target}=${number}: ${await response.text()}`).toBeLessThan(500);
    }
  }
});
