import { request as httpRequest } from 'node:http';
import { type ClientHttp2Session, connect } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

import type { MessageType } from '../../../../src/etcd/protobuf/message.ts';
import {
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../../../../src/etcd/schema/kv.ts';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
} from '../../../../src/etcd/schema/lease.ts';
import { CampaignRequest, LeaderRequest, LockRequest } from '../../../../src/etcd/schema/lock.ts';
import { WatchRequest } from '../../../../src/etcd/schema/watch.ts';
import { withPrefix } from '../../../support/etcd/grpc-frames.ts';
import { Random } from '../../../support/random.ts';
import type { Attack } from '../attack.ts';
import { corrupt, mutatedJson } from '../mutations.ts';

interface Size {
  readonly forMs: number;
  /** The seed of the random input, or null for a new seed in each run. */
  readonly seed: number | null;
}

const LANES = 4;
const CALLS_EACH = 20;
const RESPONSE_MS = 50;

const key = 'YQ==';
const keys = { key, range_end: 'Yg==' };
const range = { ...keys, limit: 5, revision: 0, sort_order: 2, sort_target: 3, min_mod_revision: 1 };
const put = { key, value: key, lease: 0, prev_kv: true, ignore_value: false };
const deletion = { ...keys, prev_kv: true };
const compare = [{ ...keys, target: 2, result: 1, mod_revision: 1 }];
const success = [{ request_range: range }, { request_txn: { compare, success: [{ request_put: put }] } }];
const watch = { ...keys, start_revision: 1, filters: [0], prev_kv: true, watch_id: 0, fragment: true };

/** Methods that change the members or the leader are left out. */
const CALLS: readonly (readonly [
  method: string,
  path: string,
  type: MessageType<unknown>,
  sample: object,
])[] = [
  ['etcdserverpb.KV/Range', 'kv/range', RangeRequest, range],
  ['etcdserverpb.KV/Put', 'kv/put', PutRequest, put],
  ['etcdserverpb.KV/DeleteRange', 'kv/deleterange', DeleteRangeRequest, deletion],
  [
    'etcdserverpb.KV/Txn',
    'kv/txn',
    TxnRequest,
    { compare, success, failure: [{ request_delete_range: deletion }] },
  ],
  ['etcdserverpb.KV/Compact', 'kv/compaction', CompactionRequest, { revision: 1 }],
  ['etcdserverpb.Lease/LeaseGrant', 'lease/grant', LeaseGrantRequest, { TTL: 2, ID: 1 }],
  ['etcdserverpb.Lease/LeaseRevoke', 'lease/revoke', LeaseRevokeRequest, { ID: 1 }],
  ['etcdserverpb.Lease/LeaseKeepAlive', 'lease/keepalive', LeaseKeepAliveRequest, { ID: 1 }],
  ['etcdserverpb.Lease/LeaseTimeToLive', 'lease/timetolive', LeaseTimeToLiveRequest, { ID: 1, keys: true }],
  ['etcdserverpb.Watch/Watch', 'watch', WatchRequest, { create_request: watch, progress_request: {} }],
  [
    'etcdserverpb.Watch/Watch',
    'watch',
    WatchRequest,
    { create_request: { key }, cancel_request: { watch_id: 0 } },
  ],
  ['v3lockpb.Lock/Lock', 'lock/lock', LockRequest, { name: key, lease: 1 }],
  [
    'v3electionpb.Election/Campaign',
    'election/campaign',
    CampaignRequest,
    { name: key, lease: 1, value: key },
  ],
  ['v3electionpb.Election/Observe', 'election/observe', LeaderRequest, { name: key }],
];

export const attack: Attack<Size> = {
  title: 'calls of etcd clients that are changed at random, cancelled, or never read',
  full: { forMs: 60_000, seed: null },
  small: { forMs: 3_000, seed: 1 },
  async run({ leader, size, localAddress, signal }) {
    const seed = size.seed ?? Math.floor(Math.random() * 2 ** 32);
    process.stderr.write(`seed ${seed}\n`);
    const [host = '', port] = leader.client.split(':');
    const target = { host, port: Number(port), localAddress };
    const until = performance.now() + size.forMs;
    const lane = async (place: number) => {
      const random = new Random(seed + place);
      while (performance.now() < until && !signal.aborted) {
        const session = connect(`http://${leader.client}`, { createConnection: () => connectTcp(target) });
        session.on('error', () => {});
        const calls = Array.from({ length: CALLS_EACH }, () => call(random, session, target));
        await pause(random.below(2 * RESPONSE_MS));
        for (const each of calls) if (random.below(2) === 0) each.destroy();
        await pause(RESPONSE_MS);
        for (const each of [...calls, session]) each.destroy();
      }
    };
    await Promise.all(Array.from({ length: LANES }, (_, place) => lane(place)));
  },
};

/** Begins a call with up to three messages, over gRPC or as JSON. */
function call(random: Random, session: ClientHttp2Session, target: object) {
  const [method, path, type, sample] = random.of(CALLS);
  const isJson = random.below(4) === 0;
  const stream = isJson
    ? httpRequest({ ...target, method: 'POST', path: `/v3/${path}`, agent: false })
    : session.request({ ':method': 'POST', ':path': `/${method}` });
  stream.on('error', () => {});
  for (let count = random.below(3); count >= 0; count -= 1) {
    const text = JSON.stringify(random.below(3) === 0 ? sample : mutatedJson(random, sample));
    const data = isJson ? Buffer.from(text) : withPrefix(encoded(type, text));
    stream.write(random.below(8) === 0 ? corrupt(random, data) : data);
  }
  if (random.below(4) > 0) stream.end();
  return stream;
}

/** Returns the text itself if it does not fit the type. */
function encoded(type: MessageType<unknown>, text: string) {
  try {
    return type.encode(Object(type.fromJson(JSON.parse(text))));
  } catch {
    return Buffer.from(text);
  }
}
