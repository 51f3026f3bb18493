/** The table of all etcd methods that the adapter serves, with their gRPC paths and JSON gateway paths. */
import * as auth from '../calls/auth.ts';
import * as cluster from '../calls/cluster.ts';
import * as election from '../calls/election.ts';
import { checkHealth } from '../calls/health.ts';
import * as kv from '../calls/kv/kv.ts';
import * as leases from '../calls/leases.ts';
import * as lock from '../calls/lock.ts';
import * as maintenance from '../calls/maintenance.ts';
import { readRange } from '../calls/kv/range.ts';
import { txn } from '../calls/kv/txn.ts';
import { watch } from '../calls/watch.ts';
import * as access from '../schema/auth.ts';
import * as members from '../schema/cluster.ts';
import * as schema from '../schema/kv.ts';
import * as lease from '../schema/lease.ts';
import * as locks from '../schema/lock.ts';
import { WatchRequest, WatchResponse } from '../schema/watch.ts';
import { type Method, stream, unary } from './method.ts';

/** One etcd method: its `Service/Method` name, its JSON gateway path (null if it has none), and its handler. */
type Row = readonly [name: string, gateway: string | null, method: Method];

const KV: readonly Row[] = [
  ['KV/Range', '/kv/range', unary(schema.RangeRequest, schema.RangeResponse, readRange)],
  ['KV/Put', '/kv/put', unary(schema.PutRequest, schema.PutResponse, kv.put)],
  [
    'KV/DeleteRange',
    '/kv/deleterange',
    unary(schema.DeleteRangeRequest, schema.DeleteRangeResponse, kv.deleteRange),
  ],
  ['KV/Txn', '/kv/txn', unary(schema.TxnRequest, schema.TxnResponse, txn)],
  ['KV/Compact', '/kv/compaction', unary(schema.CompactionRequest, schema.CompactionResponse, kv.compact)],
];

const LEASE: readonly Row[] = [
  [
    'Lease/LeaseGrant',
    '/lease/grant',
    unary(lease.LeaseGrantRequest, lease.LeaseGrantResponse, leases.grant),
  ],
  [
    'Lease/LeaseRevoke',
    '/lease/revoke',
    unary(lease.LeaseRevokeRequest, lease.LeaseRevokeResponse, leases.revoke),
  ],
  [
    'Lease/LeaseKeepAlive',
    '/lease/keepalive',
    stream(lease.LeaseKeepAliveRequest, lease.LeaseKeepAliveResponse, leases.keepAlive),
  ],
  [
    'Lease/LeaseTimeToLive',
    '/lease/timetolive',
    unary(lease.LeaseTimeToLiveRequest, lease.LeaseTimeToLiveResponse, leases.timeToLive),
  ],
  [
    'Lease/LeaseLeases',
    '/lease/leases',
    unary(lease.LeaseLeasesRequest, lease.LeaseLeasesResponse, leases.list),
  ],
];

const WATCH: readonly Row[] = [['Watch/Watch', '/watch', stream(WatchRequest, WatchResponse, watch)]];

const CLUSTER: readonly Row[] = [
  [
    'Cluster/MemberList',
    '/cluster/member/list',
    unary(members.MemberListRequest, members.MembersResponse, cluster.listMembers),
  ],
  [
    'Cluster/MemberAdd',
    '/cluster/member/add',
    unary(members.MemberAddRequest, members.MemberAddResponse, cluster.addMember),
  ],
  [
    'Cluster/MemberRemove',
    '/cluster/member/remove',
    unary(members.MemberIdRequest, members.MembersResponse, cluster.removeMember),
  ],
  [
    'Cluster/MemberUpdate',
    '/cluster/member/update',
    unary(members.MemberUpdateRequest, members.MembersResponse, cluster.updateMember),
  ],
  [
    'Cluster/MemberPromote',
    '/cluster/member/promote',
    unary(members.MemberIdRequest, members.MembersResponse, cluster.promoteMember),
  ],
];

const LOCK: readonly Row[] = [
  ['Lock/Lock', '/lock/lock', unary(locks.LockRequest, locks.LockResponse, lock.lock)],
  ['Lock/Unlock', '/lock/unlock', unary(locks.UnlockRequest, locks.UnlockResponse, lock.unlock)],
];

const ELECTION: readonly Row[] = [
  [
    'Election/Campaign',
    '/election/campaign',
    unary(locks.CampaignRequest, locks.CampaignResponse, election.campaign),
  ],
  [
    'Election/Proclaim',
    '/election/proclaim',
    unary(locks.ProclaimRequest, locks.ProclaimResponse, election.proclaim),
  ],
  [
    'Election/Leader',
    '/election/leader',
    unary(locks.LeaderRequest, locks.LeaderResponse, election.leaderOf),
  ],
  [
    'Election/Observe',
    '/election/observe',
    stream(locks.LeaderRequest, locks.LeaderResponse, election.observe),
  ],
  ['Election/Resign', '/election/resign', unary(locks.ResignRequest, locks.ResignResponse, election.resign)],
];

const MAINTENANCE: readonly Row[] = [
  [
    'Maintenance/Status',
    '/maintenance/status',
    unary(members.Nothing, members.StatusResponse, maintenance.status),
  ],
  [
    'Maintenance/Alarm',
    '/maintenance/alarm',
    unary(members.AlarmRequest, members.AlarmResponse, maintenance.alarm),
  ],
  [
    'Maintenance/Defragment',
    '/maintenance/defragment',
    unary(members.Nothing, members.HeaderResponse, maintenance.defragment),
  ],
  ['Maintenance/Hash', null, unary(members.Nothing, members.HashResponse, maintenance.hash)],
  [
    'Maintenance/HashKV',
    '/maintenance/hash',
    unary(members.HashKVRequest, members.HashKVResponse, maintenance.hashOfKeys),
  ],
  [
    'Maintenance/Snapshot',
    '/maintenance/snapshot',
    stream(members.Nothing, members.SnapshotResponse, async (_, send, call) => {
      await maintenance.snapshot(send, call);
    }),
  ],
  [
    'Maintenance/MoveLeader',
    '/maintenance/transfer-leadership',
    unary(members.MoveLeaderRequest, members.HeaderResponse, maintenance.moveLeader),
  ],
];

/** The `Auth` methods that manage users and roles. They are all refused, because Quorate has neither. */
const REFUSED: readonly (readonly [name: string, gateway: string])[] = [
  ['AuthEnable', '/enable'],
  ['AuthDisable', '/disable'],
  ['UserAdd', '/user/add'],
  ['UserGet', '/user/get'],
  ['UserList', '/user/list'],
  ['UserDelete', '/user/delete'],
  ['UserChangePassword', '/user/changepw'],
  ['UserGrantRole', '/user/grant'],
  ['UserRevokeRole', '/user/revoke'],
  ['RoleAdd', '/role/add'],
  ['RoleGet', '/role/get'],
  ['RoleList', '/role/list'],
  ['RoleDelete', '/role/delete'],
  ['RoleGrantPermission', '/role/grant'],
  ['RoleRevokePermission', '/role/revoke'],
];

const AUTH: readonly Row[] = [
  [
    'Auth/Authenticate',
    '/auth/authenticate',
    unary(access.AuthenticateRequest, access.AuthenticateResponse, auth.authenticate),
  ],
  ['Auth/AuthStatus', '/auth/status', unary(members.Nothing, access.AuthStatusResponse, auth.authStatus)],
  ...REFUSED.map(
    ([name, gateway]): Row => [
      `Auth/${name}`,
      `/auth${gateway}`,
      unary(members.Nothing, members.Nothing, auth.refuseChange),
    ],
  ),
];

const HEALTH: readonly Row[] = [
  ['Health/Check', null, unary(access.HealthCheckRequest, access.HealthCheckResponse, checkHealth)],
];

/** All methods, grouped by the Protocol Buffers package of their service. */
const PACKAGES: Readonly<Record<string, readonly Row[]>> = {
  etcdserverpb: [...KV, ...LEASE, ...WATCH, ...CLUSTER, ...MAINTENANCE, ...AUTH],
  v3lockpb: LOCK,
  v3electionpb: ELECTION,
  'grpc.health.v1': HEALTH,
};

/** Maps a gRPC path, such as `/etcdserverpb.KV/Range`, to its method. */
export const BY_GRPC_PATH: ReadonlyMap<string, Method> = new Map(
  Object.entries(PACKAGES).flatMap(([name, rows]) =>
    rows.map(([method, , answer]) => [`/${name}.${method}`, answer] as const),
  ),
);

/** Maps a JSON gateway path to an alternative path for the same method. */
const GATEWAY_ALIASES: ReadonlyMap<string, string> = new Map([
  ['/lease/revoke', '/kv/lease/revoke'],
  ['/lease/timetolive', '/kv/lease/timetolive'],
  ['/lease/leases', '/kv/lease/leases'],
  ['/maintenance/hash', '/maintenance/hashkv'],
]);

/** Maps a JSON gateway path without its `/v3` prefix, such as `/kv/range`, to its method. */
export const BY_GATEWAY_PATH: ReadonlyMap<string, Method> = new Map(
  Object.values(PACKAGES)
    .flat()
    .flatMap(([, path, method]) =>
      path === null ? [] : [path, GATEWAY_ALIASES.get(path) ?? path].map((each) => [each, method] as const),
    ),
);
