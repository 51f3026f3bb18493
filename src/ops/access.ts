/** The operations on users, roles, tokens and revoked certificates. kv/access describes them. */
import { defineOp } from './spec.ts';

/**
 * Applies a list of changes (kv/access/change-codec.ts), all or none. Unless `ifRevision` is 0, it must be
 * the present revision of the access state. The operation creates no revision of the store.
 */
export const accessChange = defineOp({
  tag: 17,
  since: 3,
  priority: 'normal',
  permission: 'admin',
  request: { ifRevision: 'count', changes: 'value' },
  response: { accessRevision: 'count' },
});

export const MAX_RENEWED_LOGINS = 64;

/**
 * Gives login tokens of one user a later expiry, in milliseconds since 1970. The state keeps it for `ttlMs`
 * of cluster time. Nodes send this operation, and it creates no revision of the store.
 */
export const loginRenew = defineOp({
  tag: 28,
  since: 3,
  priority: 'renewal',
  permission: 'admin',
  request: { userId: 'int64', expiresAtMs: 'count', ttlMs: 'ttlMs', ids: 'ids' },
  response: {},
});
