/**
 * The administrative operations of the etcd API: access, members, leadership transfer and snapshots. They
 * need the same permissions, and write the same audit records, as the HTTP routes.
 */
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';

import type { ClusterActions } from '../../../etcd/index.ts';
import { isPasswordHash } from '../../../kv/access/change-codec.ts';
import type { AccessPermission } from '../../../kv/access/required-permissions.ts';
import { userNameOf } from '../../../kv/contract/principal.ts';
import { changeAccess, readAccess } from '../../admin/access.ts';
import { enforceMinRate, saveBackup } from '../../admin/backups.ts';
import { callRoute, createInternalRequest } from '../../admin/call-route.ts';
import { changeMember } from '../../admin/members.ts';
import type { AdminCaller, NodeAdmin } from '../../admin/node-admin.ts';
import { newMemberNumber } from '../../cluster/members/member-numbers.ts';

const NEEDS_ALL_PERMISSIONS: AccessPermission = { permission: 'all' };

export function createClusterActions(
  admin: NodeAdmin,
  caller: AdminCaller,
): Omit<ClusterActions, 'logIn' | 'hashPassword'> {
  const request = createInternalRequest(admin, caller);
  return {
    readAccess: async (timeoutMs) => ({
      state: await readAccess(admin, caller, timeoutMs),
      user: userNameOf(caller.principal),
    }),
    localAccess: () => admin.node.access.state,
    isBcryptHash: (text) => text.startsWith('$2') && isPasswordHash(text),
    changeAccess: async (wanted, timeoutMs) => {
      // As in etcd, the change goes on if its client leaves.
      await changeAccess(request.client, [wanted], { ifRevision: 0, timeoutMs });
    },
    requireObservePermission: (method) => admin.require(caller, { permission: 'observe' }, method),
    requireAdminPermission: (operation) => admin.require(caller, NEEDS_ALL_PERMISSIONS, operation),
    transfer: async (to) => {
      await callRoute('transfer', new URLSearchParams({ to }), request);
    },
    newMemberNumber: () => newMemberNumber(randomBytes(8)),
    changeMembers: async (change, timeoutMs) => {
      admin.require(caller, NEEDS_ALL_PERMISSIONS, 'members');
      return await changeMember(request, change, timeoutMs);
    },
    saveSnapshot: async (timeoutMs, send) => {
      admin.require(caller, { permission: 'snapshot' }, 'snapshot');
      await saveBackup(request, { timeoutMs, everyMs: null }, async ({ bytes, pieces }) => {
        let left = bytes;
        await pipeline(Readable.from(pieces), enforceMinRate(), async (source: AsyncIterable<Uint8Array>) => {
          for await (const piece of source) {
            left -= piece.length;
            await send(piece, left);
          }
        });
      });
    },
  };
}
