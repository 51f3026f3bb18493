/**
 * Reads and changes the users, roles, tokens and revocations (docs/operate/security.md), and tells a caller
 * its permissions.
 */
import type { KvClient } from '../../api/local-client.ts';
import type { AccessState } from '../../kv/access/access-state.ts';
import { MAX_ACCESS_BYTES } from '../../kv/access/access-table.ts';
import { encodeChanges, isChangeList } from '../../kv/access/change-codec.ts';
import type { AccessChange } from '../../kv/access/changes.ts';
import type { AccessPermission } from '../../kv/access/required-permissions.ts';
import type { SenderIdentity } from '../../kv/contract/principal.ts';
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import type { RouteHandler } from './handler.ts';
import type { AdminCaller, NodeAdmin } from './node-admin.ts';

export const handleAccessChange: RouteHandler<'changeAccess'> = async (
  { ifRevision = 0, timeoutMs },
  { admin, caller, client, body },
) => {
  const json = await body(MAX_ACCESS_BYTES);
  await admin.node.waitForLongStep(caller.principal);
  const revision = await changeAccess(client, parseChanges(json), { ifRevision, timeoutMs });
  await admin.node.accessSaved();
  return { revision };
};

function parseChanges(body: Buffer): readonly AccessChange[] {
  try {
    const changes: unknown = JSON.parse(body.toString());
    if (isChangeList(changes)) return changes;
  } catch {
    // The parser's message quotes the body, which may hold a password by mistake.
  }
  throw invalidArgumentError('the body must be a JSON array of valid changes, as returned by GET /v1/access');
}

/**
 * Applies the changes, all or none, and resolves with the new revision of the rules. `ifRevision` is the
 * revision that they must have before, or 0 for any. Rejects with ACCESS_CHANGE_REJECTED, whose
 * `details.reason` says why.
 */
export async function changeAccess(
  client: KvClient,
  changes: readonly AccessChange[],
  { ifRevision, timeoutMs }: { readonly ifRevision: number; readonly timeoutMs: number },
): Promise<number> {
  const operation = { type: 'accessChange', ifRevision, changes: encodeChanges(changes) } as const;
  const { response } = await client.write({ operation, timeoutMs });
  if (response.type !== 'accessChange') {
    throw new Error(`unexpected response to an access change: ${response.type}`);
  }
  return response.accessRevision;
}

/**
 * Resolves with rules that include every change that was acknowledged before the call. It checks no
 * permission.
 */
export async function readAccess(
  admin: NodeAdmin,
  { principal }: AdminCaller,
  timeoutMs: number,
): Promise<AccessState> {
  await admin.catchUp(timeoutMs);
  // One read barrier releases many callers, and each may go on to list thousands of names.
  await admin.node.waitForLongStep(principal);
  const { state } = admin.node.access;
  if (state === null) throw new Error('a read was served before the access rules were loaded');
  return state;
}

/** A range is `[start, end)` in Base64, and `end` is null if it has none. */
export const handlePermissions: RouteHandler<'permissions'> = async (_params, { admin, caller }) => {
  await admin.node.waitForLongStep(caller.principal);
  const permissions = permissionsOf(admin, caller).map((each) => {
    if (!('keys' in each)) return each;
    const { start, end } = each.keys;
    return { permission: each.permission, start: btoa(start), end: end === null ? null : btoa(end) };
  });
  return { principal: caller.principal, permissions };
};

/** Returns the sender's permissions by this node's rules. Throws UNAVAILABLE while the node has none. */
function permissionsOf(admin: NodeAdmin, sender: SenderIdentity): readonly AccessPermission[] {
  const { state } = admin.node.access;
  if (state === null) {
    throw new QuorateError('UNAVAILABLE', 'this node has not loaded the access rules yet; use another node');
  }
  return state.permissionsOf(sender)?.granted ?? [{ permission: 'all' }];
}
