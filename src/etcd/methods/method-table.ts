/** The table of all etcd methods that the adapter serves, with their gRPC paths and JSON gateway paths. */
import * as auth from '../calls/auth.ts';
import * as cluster from '../calls/cluster.ts';
import * as election from '../calls/election.ts';
import { checkHealth, watchHealth } from '../calls/health.ts';
import * as kv from '../calls/kv/put-delete-compact.ts';
import { readRange } from '../calls/kv/range.ts';
import { streamRange } from '../calls/kv/range-stream.ts';
import { txn } from '../calls/kv/txn.ts';
import * as leases from '../calls/leases.ts';
import * as lock from '../calls/lock.ts';
import * as maintenance from '../calls/maintenance.ts';
import { watch } from '../calls/watch.ts';
import * as access from '../schema/auth.ts';
import * as members from '../schema/cluster.ts';
import * as schema from '../schema/kv.ts';
import * as lease from '../schema/lease.ts';
import * as locks from '../schema/lock.ts';
import { WatchRequest, WatchResponse } from '../schema/watch.ts';
import {
  type EtcdMethod,
  mutatingMethod,
  serverStreamingMethod,
  streamingMethod,
  unaryMethod,
} from './method.ts';

/**
 * One etcd method: its `Service/Method` name, its JSON gateway path (null if it has none), and its handler.
 */
type MethodEntry = readonly [name: string, gateway: string | null, method: EtcdMethod];

const KV: readonly MethodEntry[] = [
  ['KV/Range', '/kv/range', unaryMethod(schema.RangeRequest, schema.RangeResponse, readRange)],
  [
    'KV/RangeStream',
    null,
    serverStreamingMethod(schema.RangeRequest, schema.RangeStreamResponse, streamRange),
  ],
  ['KV/Put', '/kv/put', mutatingMethod(schema.PutRequest, schema.PutResponse, kv.put)],
  [
    'KV/DeleteRange',
    '/kv/deleterange',
    mutatingMethod(schema.DeleteRangeRequest, schema.DeleteRangeResponse, kv.deleteRange),
  ],
  ['KV/Txn', '/kv/txn', mutatingMethod(schema.TxnRequest, schema.TxnResponse, txn)],
  [
    'KV/Compact',
    '/kv/compaction',
    mutatingMethod(schema.CompactionRequest, schema.CompactionResponse, kv.compact),
  ],
];

const LEASE: readonly MethodEntry[] = [
  [
    'Lease/LeaseGrant',
    '/lease/grant',
    mutatingMethod(lease.LeaseGrantRequest, lease.LeaseGrantResponse, leases.grantLease),
  ],
  [
    'Lease/LeaseRevoke',
    '/lease/revoke',
    mutatingMethod(lease.LeaseRevokeRequest, lease.LeaseRevokeResponse, leases.revokeLease),
  ],
  [
    'Lease/LeaseKeepAlive',
    '/lease/keepalive',
    streamingMethod(lease.LeaseKeepAliveRequest, lease.LeaseKeepAliveResponse, leases.keepAlive),
  ],
  [
    'Lease/LeaseTimeToLive',
    '/lease/timetolive',
    unaryMethod(lease.LeaseTimeToLiveRequest, lease.LeaseTimeToLiveResponse, leases.timeToLive),
  ],
  [
    'Lease/LeaseLeases',
    '/lease/leases',
    unaryMethod(lease.LeaseLeasesRequest, lease.LeaseLeasesResponse, leases.listLeases),
  ],
];

const WATCH: readonly MethodEntry[] = [
  ['Watch/Watch', '/watch', streamingMethod(WatchRequest, WatchResponse, watch)],
];

const CLUSTER: readonly MethodEntry[] = [
  [
    'Cluster/MemberList',
    '/cluster/member/list',
    unaryMethod(members.MemberListRequest, members.MembersResponse, cluster.listMembers),
  ],
  [
    'Cluster/MemberAdd',
    '/cluster/member/add',
    unaryMethod(members.MemberAddRequest, members.MemberAddResponse, cluster.addMember),
  ],
  [
    'Cluster/MemberRemove',
    '/cluster/member/remove',
    unaryMethod(members.MemberIdRequest, members.MembersResponse, cluster.removeMember),
  ],
  [
    'Cluster/MemberUpdate',
    '/cluster/member/update',
    unaryMethod(members.MemberUpdateRequest, members.MembersResponse, cluster.updateMember),
  ],
  [
    'Cluster/MemberPromote',
    '/cluster/member/promote',
    unaryMethod(members.MemberIdRequest, members.MembersResponse, cluster.promoteMember),
  ],
];

const LOCK: readonly MethodEntry[] = [
  ['Lock/Lock', '/lock/lock', mutatingMethod(locks.LockRequest, locks.LockResponse, lock.lock)],
  ['Lock/Unlock', '/lock/unlock', mutatingMethod(locks.UnlockRequest, locks.UnlockResponse, lock.unlock)],
];

const ELECTION: readonly MethodEntry[] = [
  [
    'Election/Campaign',
    '/election/campaign',
    mutatingMethod(locks.CampaignRequest, locks.CampaignResponse, election.campaign),
  ],
  [
    'Election/Proclaim',
    '/election/proclaim',
    mutatingMethod(locks.ProclaimRequest, locks.ProclaimResponse, election.proclaim),
  ],
  [
    'Election/Leader',
    '/election/leader',
    unaryMethod(locks.LeaderRequest, locks.LeaderResponse, election.getLeader),
  ],
  [
    'Election/Observe',
    '/election/observe',
    serverStreamingMethod(locks.LeaderRequest, locks.LeaderResponse, election.observe),
  ],
  [
    'Election/Resign',
    '/election/resign',
    mutatingMethod(locks.ResignRequest, locks.ResignResponse, election.resign),
  ],
];

const MAINTENANCE: readonly MethodEntry[] = [
  [
    'Maintenance/Status',
    '/maintenance/status',
    unaryMethod(members.EmptyMessage, members.StatusResponse, maintenance.status),
  ],
  [
    'Maintenance/Alarm',
    '/maintenance/alarm',
    unaryMethod(members.AlarmRequest, members.AlarmResponse, maintenance.alarm),
  ],
  [
    'Maintenance/Defragment',
    '/maintenance/defragment',
    unaryMethod(members.EmptyMessage, members.HeaderResponse, maintenance.defragment),
  ],
  ['Maintenance/Hash', null, unaryMethod(members.EmptyMessage, members.HashResponse, maintenance.hash)],
  [
    'Maintenance/HashKV',
    '/maintenance/hash',
    unaryMethod(members.HashKVRequest, members.HashKVResponse, maintenance.hashKv),
  ],
  [
    'Maintenance/Snapshot',
    '/maintenance/snapshot',
    serverStreamingMethod(members.EmptyMessage, members.SnapshotResponse, async (_, send, call) => {
      await maintenance.snapshot(send, call);
    }),
  ],
  [
    'Maintenance/MoveLeader',
    '/maintenance/transfer-leadership',
    unaryMethod(members.MoveLeaderRequest, members.HeaderResponse, maintenance.moveLeader),
  ],
];

const { EmptyMessage, HeaderResponse } = members;

const AUTH: readonly MethodEntry[] = [
  [
    'Auth/Authenticate',
    '/auth/authenticate',
    unaryMethod(access.AuthenticateRequest, access.AuthenticateResponse, auth.authenticate),
  ],
  [
    'Auth/AuthStatus',
    '/auth/status',
    unaryMethod(members.EmptyMessage, access.AuthStatusResponse, auth.authStatus),
  ],
  ['Auth/AuthEnable', '/auth/enable', mutatingMethod(EmptyMessage, HeaderResponse, auth.enableAuth)],
  ['Auth/AuthDisable', '/auth/disable', mutatingMethod(EmptyMessage, HeaderResponse, auth.disableAuth)],
  ['Auth/UserAdd', '/auth/user/add', mutatingMethod(access.UserAddRequest, HeaderResponse, auth.addUser)],
  ['Auth/UserGet', '/auth/user/get', unaryMethod(access.NameRequest, access.RolesResponse, auth.getUser)],
  ['Auth/UserList', '/auth/user/list', unaryMethod(EmptyMessage, access.UserListResponse, auth.listUsers)],
  [
    'Auth/UserDelete',
    '/auth/user/delete',
    mutatingMethod(access.NameRequest, HeaderResponse, auth.deleteUser),
  ],
  [
    'Auth/UserChangePassword',
    '/auth/user/changepw',
    mutatingMethod(access.UserChangePasswordRequest, HeaderResponse, auth.changePassword),
  ],
  [
    'Auth/UserGrantRole',
    '/auth/user/grant',
    mutatingMethod(access.UserGrantRoleRequest, HeaderResponse, auth.grantRole),
  ],
  [
    'Auth/UserRevokeRole',
    '/auth/user/revoke',
    mutatingMethod(access.UserRevokeRoleRequest, HeaderResponse, auth.revokeRole),
  ],
  ['Auth/RoleAdd', '/auth/role/add', mutatingMethod(access.NameRequest, HeaderResponse, auth.addRole)],
  ['Auth/RoleGet', '/auth/role/get', unaryMethod(access.RoleRequest, access.RoleGetResponse, auth.getRole)],
  ['Auth/RoleList', '/auth/role/list', unaryMethod(EmptyMessage, access.RolesResponse, auth.listRoles)],
  [
    'Auth/RoleDelete',
    '/auth/role/delete',
    mutatingMethod(access.RoleRequest, HeaderResponse, auth.deleteRole),
  ],
  [
    'Auth/RoleGrantPermission',
    '/auth/role/grant',
    mutatingMethod(access.RoleGrantPermissionRequest, HeaderResponse, auth.grantPermission),
  ],
  [
    'Auth/RoleRevokePermission',
    '/auth/role/revoke',
    mutatingMethod(access.RoleRevokePermissionRequest, HeaderResponse, auth.revokePermission),
  ],
];

const HEALTH: readonly MethodEntry[] = [
  ['Health/Check', null, unaryMethod(access.HealthCheckRequest, access.HealthCheckResponse, checkHealth)],
  [
    'Health/Watch',
    null,
    serverStreamingMethod(access.HealthCheckRequest, access.HealthCheckResponse, watchHealth),
  ],
];

/** All methods, grouped by the Protocol Buffers package of their service. */
const PACKAGES: Readonly<Record<string, readonly MethodEntry[]>> = {
  etcdserverpb: [...KV, ...LEASE, ...WATCH, ...CLUSTER, ...MAINTENANCE, ...AUTH],
  v3lockpb: LOCK,
  v3electionpb: ELECTION,
  'grpc.health.v1': HEALTH,
};

/** Maps a gRPC path, such as `/etcdserverpb.KV/Range`, to its method. */
export const METHODS_BY_GRPC_PATH: ReadonlyMap<string, EtcdMethod> = new Map(
  Object.entries(PACKAGES).flatMap(([name, rows]) =>
    rows.map(([method, , handler]) => [`/${name}.${method}`, handler] as const),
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
export const METHODS_BY_GATEWAY_PATH: ReadonlyMap<string, EtcdMethod> = new Map(
  Object.values(PACKAGES)
    .flat()
    .flatMap(([, path, method]) =>
      path === null ? [] : [path, GATEWAY_ALIASES.get(path) ?? path].map((each) => [each, method] as const),
    ),
);
