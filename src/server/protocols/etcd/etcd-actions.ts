/**
 * The administrative operations of the etcd API: access, members, leadership transfer and snapshots. They need the same
 * rights, and write the same audit records, as the HTTP routes.
 */
import { randomBytes } from 'node:crypto';
import { EventEmitter } from 'node:events';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { ClusterActions } from '../../../etcd/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { isPasswordHash } from '../../../kv/access/change-codec.ts';
import type { AccessRight } from '../../../kv/access/required-rights.ts';
import { userNameOf } from '../../../kv/contract/principal.ts';
import { describeMemberChange } from '../../cluster/members/member-change-plans.ts';
import { newMemberNumber } from '../../cluster/members/member-numbers.ts';
import { runAudited } from '../../admin/run-audited.ts';
import type { HttpNode } from '../../admin/http-node.ts';
import { changeAccess } from '../http/serve-access.ts';
import { enforceMinDownloadRate, saveBackup } from '../http/serve-backup.ts';

const NEEDS_ALL_RIGHTS: AccessRight = { right: 'all' };

export function createClusterActions(node: HttpNode): Omit<ClusterActions, 'logIn' | 'hashPassword'> {
  return {
    readAccess: async (timeoutMs) => ({
      state: await node.readAccess(timeoutMs),
      user: userNameOf(node.principal),
    }),
    isBcryptHash: (text) => text.startsWith('$2') && isPasswordHash(text),
    changeAccess: async (wanted, timeoutMs) => {
      // As in etcd, the change goes on if its client leaves.
      await changeAccess(node.client(new EventEmitter()), [wanted], { ifRevision: 0, timeoutMs });
    },
    requireObserveRight: (method) => node.require({ right: 'observe' }, method),
    requireAdminRight: (operation) => node.require(NEEDS_ALL_RIGHTS, operation),
    transfer: async (to) => {
      node.require(NEEDS_ALL_RIGHTS, 'transfer');
      await runAudited(node, 'transfer', to, async () => {
        const outcome = await node.transfer(to);
        if (!outcome.ok) throw new QuorateError('TRANSFER_REJECTED', outcome.reason);
      });
    },
    newMemberNumber: () => newMemberNumber(randomBytes(8)),
    changeMembers: async (change, timeoutMs) => {
      node.require(NEEDS_ALL_RIGHTS, 'members');
      const act = (): Promise<boolean> => node.changeMembers(change, timeoutMs);
      return await runAudited(node, 'members', describeMemberChange(change), act);
    },
    saveSnapshot: async (timeoutMs, send) => {
      node.require({ right: 'snapshot' }, 'snapshot');
      await runAudited(node, 'snapshot', 'all keys', async () => {
        await saveBackup(node, { timeoutMs, everyMs: null }, async ({ bytes, pieces }) => {
          let left = bytes;
          await pipeline(
            Readable.from(pieces),
            enforceMinDownloadRate(),
            async (source: AsyncIterable<Uint8Array>) => {
              for await (const piece of source) {
                left -= piece.length;
                await send(piece, left);
              }
            },
          );
        });
      });
    },
  };
}
