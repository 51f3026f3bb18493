/** The operation that changes users, roles, tokens and revoked certificates. kv/access describes them. */
import { defineOp } from './spec.ts';

/**
 * Applies a list of changes (kv/access/change-codec.ts), all or none. Unless `ifRevision` is 0, it must be the present
 * revision of the access state. The operation creates no revision of the store.
 */
export const accessChange = defineOp({
  tag: 17,
  since: 2,
  priority: 'normal',
  permission: 'admin',
  request: { ifRevision: 'count', changes: 'value' },
  response: { accessRevision: 'count' },
});
