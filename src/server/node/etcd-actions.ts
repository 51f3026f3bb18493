/**
 * The administrative operations of the etcd API: member changes, leadership transfer and snapshots. They need the same
 * rights, and write the same audit records, as the HTTP routes.
 */
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { ClusterActions } from '../../etcd/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Need } from '../authorization/needs.ts';
import type { MemberWish } from '../cluster/changes.ts';
import { audited } from '../http/audited.ts';
import type { HttpNode } from '../http/http-node.ts';
import { atMinimumPace, saveBackup } from '../http/serve-backup.ts';

const ALL: Need = { right: 'all' };

export function actionsOf(node: HttpNode): Omit<ClusterActions, 'logIn'> {
  const change = async (wish: MemberWish, timeoutMs: number): Promise<void> => {
    node.require(ALL, 'members');
    await audited(node, 'members', `${wish.type} ${wish.id}`, async () => {
      await node.changeMembers(wish, timeoutMs);
    });
  };
  return {
    observe: (method) => node.require({ right: 'observe' }, method),
    administer: (operation) => node.require(ALL, operation),
    transfer: async (to) => {
      node.require(ALL, 'transfer');
      await audited(node, 'transfer', to, async () => {
        const outcome = await node.transfer(to);
        if (!outcome.ok) throw new QuorateError('TRANSFER_REFUSED', outcome.reason);
      });
    },
    addMember: async (id, timeoutMs) => await change({ type: 'add', id }, timeoutMs),
    removeMember: async (id, timeoutMs) => await change({ type: 'remove', id }, timeoutMs),
    saveSnapshot: async (timeoutMs, send) => {
      node.require({ right: 'snapshot' }, 'snapshot');
      await audited(node, 'snapshot', 'all keys', async () => {
        await saveBackup(node, timeoutMs, async ({ bytes, pieces }) => {
          let left = bytes;
          await pipeline(
            Readable.from(pieces),
            atMinimumPace(),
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
