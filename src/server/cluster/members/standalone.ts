/**
 * The rules for a standalone node. Such a node bootstraps a cluster whenever its data directory is empty.
 * That is safe only while no other node has its data, so the node must be, and must stay, the only member.
 * Each check returns null for a node that is not standalone.
 */
import type { Membership } from '../../../raft/contract/membership.ts';
import { membersOf } from '../../../raft/members/quorum.ts';
import type { IdentityRecord } from '../../../storage/index.ts';
import { errorWithHint, QuorateError } from '../../../wire/errors.ts';
import type { MemberChange } from '../../../wire/messages/member-change.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import type { NodeSettings } from '../../config/settings.ts';
import { genesisMembership } from './genesis-members.ts';

export const NEW_CLUSTER_NOTICE =
  'the data directory is empty; bootstrapping a new standalone cluster with a new ID and no access rules. ' +
  'Its revisions and fencing tokens are unrelated to those of any earlier cluster';

/** Returns an error if the directory belongs to a cluster that has other nodes. */
export function checkStandaloneDirectory(
  settings: NodeSettings,
  { genesis, membership, replaces, forked, retired }: IdentityRecord,
): QuorateError | null {
  if (settings.standalone !== true) return null;
  if (replaces !== null) return notAloneError(settings, 'is waiting to rejoin its cluster');
  if (forked !== null) return notAloneError(settings, `has diverged from ${forked.peer}`);
  if (retired !== null) return notAloneError(settings, 'was retired by a recovery');
  if (genesis === null) return null;
  return checkStandaloneMembers(settings, (membership ?? genesisMembership(genesis)).membership);
}

/**
 * Returns an error if there are other members. An invited node does not count: it has no data, and cannot
 * join.
 */
export function checkStandaloneMembers(settings: NodeSettings, membership: Membership): QuorateError | null {
  if (settings.standalone !== true) return null;
  const others = membersOf(membership)
    .map(nodeNameOf)
    .filter((name) => name !== settings.id);
  return others.length === 0
    ? null
    : notAloneError(settings, `belongs to a cluster with ${others.join(', ')}`);
}

/** Returns an error if the change adds a member or sets a peer address. */
export function checkStandaloneChange(
  { standalone, id, clusterName }: NodeSettings,
  { type }: MemberChange,
): QuorateError | null {
  if (standalone !== true || type === 'remove' || type === 'place') return null;
  const hint = `start it with --id ${id} --cluster ${clusterName} --peers ${id}=HOST:7401 instead of --standalone; its data is preserved`;
  return new QuorateError(
    'INVALID_ARGUMENT',
    `${id} is in standalone mode and does not accept peers or members`,
    {
      details: { hint, reason: 'standalone' },
    },
  );
}

function notAloneError({ id, dataDir }: NodeSettings, fact: string): QuorateError {
  const hint =
    'start it with its cluster name and peers. If the other members are permanently lost, run quorate recover after it starts';
  return errorWithHint('CONFIG_INVALID', `${id} cannot run standalone: ${dataDir} ${fact}`, hint);
}
