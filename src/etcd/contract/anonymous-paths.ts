export const HEALTH_WATCH_PATH = '/grpc.health.v1.Health/Watch';

/**
 * The gRPC methods that need no credentials: a client asks for its token there, and a load balancer has none.
 */
export const ANONYMOUS_GRPC_PATHS: readonly string[] = [
  '/etcdserverpb.Auth/Authenticate',
  '/etcdserverpb.Auth/AuthStatus',
  '/grpc.health.v1.Health/Check',
  HEALTH_WATCH_PATH,
];

/**
 * The paths of the JSON gateway that need no credentials. Patroni 3 asks for the members before it logs in.
 */
export const ANONYMOUS_GATEWAY_PATHS: readonly string[] = [
  '/v3/cluster/member/list',
  '/v3/auth/authenticate',
  '/v3beta/auth/authenticate',
  '/v3/auth/status',
  '/v3beta/auth/status',
];
