/** The gRPC methods that need no credentials: a client asks for its token there, and a load balancer has none. */
export const OPEN_GRPC_PATHS: readonly string[] = [
  '/etcdserverpb.Auth/Authenticate',
  '/grpc.health.v1.Health/Check',
];

/** The paths of the JSON gateway that need no credentials. */
export const OPEN_GATEWAY_PATHS: readonly string[] = ['/v3/auth/authenticate', '/v3beta/auth/authenticate'];
