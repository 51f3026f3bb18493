/** Messages of the services `etcdserverpb.Auth` and `grpc.health.v1.Health`. */
import { field, type MessageOf, message, optional, repeated } from '../protobuf/message.ts';
import { bool, bytes, enumOf, int64, string } from '../protobuf/types.ts';
import { ResponseHeader } from './kv.ts';

export const AuthenticateRequest = message({ name: field(1, string), password: field(2, string) });
export const AuthenticateResponse = message({ header: optional(1, ResponseHeader), token: field(2, string) });
export const AuthStatusResponse = message({
  header: optional(1, ResponseHeader),
  enabled: field(2, bool),
  authRevision: field(3, int64),
});

/** An empty `range_end` means one key, and the byte 0 means all keys from `key` on. */
export const Permission = message({
  permType: field(1, enumOf(['READ', 'WRITE', 'READWRITE'])),
  key: field(2, bytes),
  range_end: field(3, bytes),
});
export type Permission = MessageOf<typeof Permission>;

/** The request of `UserGet`, `UserDelete` and `RoleAdd`. */
export const NameRequest = message({ name: field(1, string) });
/** The request of `RoleGet` and `RoleDelete`. */
export const RoleRequest = message({ role: field(1, string) });

/** `hashedPassword` is a bcrypt hash in base64, here and in `UserChangePasswordRequest`. */
export const UserAddRequest = message({
  name: field(1, string),
  password: field(2, string),
  options: optional(3, message({ no_password: field(1, bool) })),
  hashedPassword: field(4, string),
});
export const UserChangePasswordRequest = message({
  name: field(1, string),
  password: field(2, string),
  hashedPassword: field(3, string),
});
export const UserGrantRoleRequest = message({ user: field(1, string), role: field(2, string) });
export const UserRevokeRoleRequest = message({ name: field(1, string), role: field(2, string) });
export const RoleGrantPermissionRequest = message({ name: field(1, string), perm: optional(2, Permission) });
export const RoleRevokePermissionRequest = message({
  role: field(1, string),
  key: field(2, bytes),
  range_end: field(3, bytes),
});

/** The response of `UserGet` and `RoleList`. */
export const RolesResponse = message({ header: optional(1, ResponseHeader), roles: repeated(2, string) });
export const UserListResponse = message({ header: optional(1, ResponseHeader), users: repeated(2, string) });
export const RoleGetResponse = message({
  header: optional(1, ResponseHeader),
  perm: repeated(2, Permission),
});

export const HealthCheckRequest = message({ service: field(1, string) });
export const HealthCheckResponse = message({
  status: field(1, enumOf(['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'])),
});
