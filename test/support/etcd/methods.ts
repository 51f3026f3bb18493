import type { MessageType } from '../../../src/etcd/protobuf/message.ts';
import * as auth from '../../../src/etcd/schema/auth.ts';
import * as cluster from '../../../src/etcd/schema/cluster.ts';
import * as kv from '../../../src/etcd/schema/kv.ts';
import * as lease from '../../../src/etcd/schema/lease.ts';
import * as lock from '../../../src/etcd/schema/lock.ts';
import * as watch from '../../../src/etcd/schema/watch.ts';

export interface Rpc<Request, Response> {
  /** Service and method. */
  readonly path: string;
  /** In the JSON gateway, without the version. Empty if the gateway of etcd 3.4 lacks the method. */
  readonly gateway: string;
  readonly request: MessageType<Request>;
  readonly response: MessageType<Response>;
}

function rpc<Request, Response>(
  path: string,
  gateway: string,
  request: MessageType<Request>,
  response: MessageType<Response>,
): Rpc<Request, Response> {
  return { path: `/etcdserverpb.${path}`, gateway, request, response };
}

export const RANGE = rpc('KV/Range', '/kv/range', kv.RangeRequest, kv.RangeResponse);
export const RANGE_STREAM = rpc('KV/RangeStream', '', kv.RangeRequest, kv.RangeStreamResponse);
export const PUT = rpc('KV/Put', '/kv/put', kv.PutRequest, kv.PutResponse);
export const DELETE = rpc('KV/DeleteRange', '/kv/deleterange', kv.DeleteRangeRequest, kv.DeleteRangeResponse);
export const TXN = rpc('KV/Txn', '/kv/txn', kv.TxnRequest, kv.TxnResponse);
export const COMPACT = rpc('KV/Compact', '/kv/compaction', kv.CompactionRequest, kv.CompactionResponse);

export const GRANT = rpc(
  'Lease/LeaseGrant',
  '/lease/grant',
  lease.LeaseGrantRequest,
  lease.LeaseGrantResponse,
);
export const REVOKE = rpc(
  'Lease/LeaseRevoke',
  '/lease/revoke',
  lease.LeaseRevokeRequest,
  lease.LeaseRevokeResponse,
);
export const KEEP_ALIVE = rpc(
  'Lease/LeaseKeepAlive',
  '/lease/keepalive',
  lease.LeaseKeepAliveRequest,
  lease.LeaseKeepAliveResponse,
);
export const TIME_TO_LIVE = rpc(
  'Lease/LeaseTimeToLive',
  '/lease/timetolive',
  lease.LeaseTimeToLiveRequest,
  lease.LeaseTimeToLiveResponse,
);
export const LEASES = rpc(
  'Lease/LeaseLeases',
  '/lease/leases',
  lease.LeaseLeasesRequest,
  lease.LeaseLeasesResponse,
);

export const WATCH = rpc('Watch/Watch', '/watch', watch.WatchRequest, watch.WatchResponse);

function coordination<Request, Response>(
  path: string,
  gateway: string,
  request: MessageType<Request>,
  response: MessageType<Response>,
): Rpc<Request, Response> {
  return { path, gateway, request, response };
}

export const LOCK = coordination('/v3lockpb.Lock/Lock', '/lock/lock', lock.LockRequest, lock.LockResponse);
export const UNLOCK = coordination(
  '/v3lockpb.Lock/Unlock',
  '/lock/unlock',
  lock.UnlockRequest,
  lock.UnlockResponse,
);
export const CAMPAIGN = coordination(
  '/v3electionpb.Election/Campaign',
  '/election/campaign',
  lock.CampaignRequest,
  lock.CampaignResponse,
);
export const PROCLAIM = coordination(
  '/v3electionpb.Election/Proclaim',
  '/election/proclaim',
  lock.ProclaimRequest,
  lock.ProclaimResponse,
);
export const RESIGN = coordination(
  '/v3electionpb.Election/Resign',
  '/election/resign',
  lock.ResignRequest,
  lock.ResignResponse,
);
export const LEADER = coordination(
  '/v3electionpb.Election/Leader',
  '/election/leader',
  lock.LeaderRequest,
  lock.LeaderResponse,
);
export const OBSERVE = coordination(
  '/v3electionpb.Election/Observe',
  '/election/observe',
  lock.LeaderRequest,
  lock.LeaderResponse,
);

const { AlarmRequest, AlarmResponse, HeaderResponse, MemberIdRequest, MembersResponse, EmptyMessage } =
  cluster;

export const MEMBER_LIST = rpc(
  'Cluster/MemberList',
  '/cluster/member/list',
  cluster.MemberListRequest,
  MembersResponse,
);
export const MEMBER_ADD = rpc(
  'Cluster/MemberAdd',
  '/cluster/member/add',
  cluster.MemberAddRequest,
  cluster.MemberAddResponse,
);
export const MEMBER_REMOVE = rpc(
  'Cluster/MemberRemove',
  '/cluster/member/remove',
  MemberIdRequest,
  MembersResponse,
);
export const MEMBER_UPDATE = rpc(
  'Cluster/MemberUpdate',
  '/cluster/member/update',
  cluster.MemberUpdateRequest,
  MembersResponse,
);
export const MEMBER_PROMOTE = rpc(
  'Cluster/MemberPromote',
  '/cluster/member/promote',
  MemberIdRequest,
  MembersResponse,
);

export const STATUS = rpc('Maintenance/Status', '/maintenance/status', EmptyMessage, cluster.StatusResponse);
export const ALARM = rpc('Maintenance/Alarm', '/maintenance/alarm', AlarmRequest, AlarmResponse);
export const DEFRAGMENT = rpc(
  'Maintenance/Defragment',
  '/maintenance/defragment',
  EmptyMessage,
  HeaderResponse,
);
export const HASH = rpc('Maintenance/Hash', '/maintenance/hash', EmptyMessage, cluster.HashResponse);
export const HASH_KV = rpc('Maintenance/HashKV', '', cluster.HashKVRequest, cluster.HashKVResponse);
export const SNAPSHOT = rpc(
  'Maintenance/Snapshot',
  '/maintenance/snapshot',
  EmptyMessage,
  cluster.SnapshotResponse,
);
export const MOVE_LEADER = rpc(
  'Maintenance/MoveLeader',
  '/maintenance/transfer-leadership',
  cluster.MoveLeaderRequest,
  HeaderResponse,
);

export const AUTHENTICATE = rpc(
  'Auth/Authenticate',
  '/auth/authenticate',
  auth.AuthenticateRequest,
  auth.AuthenticateResponse,
);
export const AUTH_STATUS = rpc('Auth/AuthStatus', '/auth/status', EmptyMessage, auth.AuthStatusResponse);
export const AUTH_ENABLE = rpc('Auth/AuthEnable', '/auth/enable', EmptyMessage, HeaderResponse);
export const AUTH_DISABLE = rpc('Auth/AuthDisable', '/auth/disable', EmptyMessage, HeaderResponse);
export const USER_ADD = rpc('Auth/UserAdd', '/auth/user/add', auth.UserAddRequest, HeaderResponse);
export const USER_GET = rpc('Auth/UserGet', '/auth/user/get', auth.NameRequest, auth.RolesResponse);
export const USER_LIST = rpc('Auth/UserList', '/auth/user/list', EmptyMessage, auth.UserListResponse);
export const USER_DELETE = rpc('Auth/UserDelete', '/auth/user/delete', auth.NameRequest, HeaderResponse);
export const CHANGE_PASSWORD = rpc(
  'Auth/UserChangePassword',
  '/auth/user/changepw',
  auth.UserChangePasswordRequest,
  HeaderResponse,
);
export const GRANT_ROLE = rpc(
  'Auth/UserGrantRole',
  '/auth/user/grant',
  auth.UserGrantRoleRequest,
  HeaderResponse,
);
export const REVOKE_ROLE = rpc(
  'Auth/UserRevokeRole',
  '/auth/user/revoke',
  auth.UserRevokeRoleRequest,
  HeaderResponse,
);
export const ROLE_ADD = rpc('Auth/RoleAdd', '/auth/role/add', auth.NameRequest, HeaderResponse);
export const ROLE_GET = rpc('Auth/RoleGet', '/auth/role/get', auth.RoleRequest, auth.RoleGetResponse);
export const ROLE_LIST = rpc('Auth/RoleList', '/auth/role/list', EmptyMessage, auth.RolesResponse);
export const ROLE_DELETE = rpc('Auth/RoleDelete', '/auth/role/delete', auth.RoleRequest, HeaderResponse);
export const GRANT_PERMISSION = rpc(
  'Auth/RoleGrantPermission',
  '/auth/role/grant',
  auth.RoleGrantPermissionRequest,
  HeaderResponse,
);
export const REVOKE_PERMISSION = rpc(
  'Auth/RoleRevokePermission',
  '/auth/role/revoke',
  auth.RoleRevokePermissionRequest,
  HeaderResponse,
);

export const HEALTH = coordination(
  '/grpc.health.v1.Health/Check',
  '',
  auth.HealthCheckRequest,
  auth.HealthCheckResponse,
);
export const HEALTH_WATCH = { ...HEALTH, path: '/grpc.health.v1.Health/Watch' };
