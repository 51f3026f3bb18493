/** Messages of the services `etcdserverpb.Auth` and `grpc.health.v1.Health`. */
import { field, optional, message } from '../protobuf/message.ts';
import { bool, enumOf, int64, string } from '../protobuf/types.ts';
import { ResponseHeader } from './kv.ts';

export const AuthenticateRequest = message({ name: field(1, string), password: field(2, string) });
export const AuthenticateResponse = message({ header: optional(1, ResponseHeader), token: field(2, string) });
export const AuthStatusResponse = message({
  header: optional(1, ResponseHeader),
  enabled: field(2, bool),
  authRevision: field(3, int64),
});

export const HealthCheckRequest = message({ service: field(1, string) });
export const HealthCheckResponse = message({
  status: field(1, enumOf(['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'])),
});
