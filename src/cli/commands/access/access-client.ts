/** Reads and changes the access rules of a cluster, through whichever endpoint responds. */
import type { AdminClient, CallOptions } from '../../../admin/client.ts';
import { AccessState } from '../../../kv/access/access-state.ts';
import { isChangeList } from '../../../kv/access/change-codec.ts';
import type { AccessChange } from '../../../kv/access/changes.ts';
import { NO_RULES } from '../../../kv/access/rules.ts';
import { applyChanges } from '../../../kv/access/rules-draft.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { clusterClient } from '../../cluster/cluster-client.ts';
import type { RequestContext } from '../../cluster/connection.ts';
import type { Io } from '../../terminal/io.ts';
import type { Output } from '../../terminal/output.ts';

export interface AccessContext extends RequestContext {
  readonly out: Output;
  readonly io: Io;
}

/** The rules, and the client that has read them. It sends a change to the node that has responded. */
export interface ClusterAccess {
  readonly state: AccessState;
  readonly admin: AdminClient;
}

export async function fetchAccess(
  context: RequestContext,
  options: CallOptions = {},
): Promise<ClusterAccess> {
  const admin = clusterClient(context);
  const { revision, changes } = await admin.call('access', {}, options);
  if (!isChangeList(changes)) {
    throw new QuorateError('PROTOCOL_MISMATCH', 'the node returned access rules in an unsupported format');
  }
  const rules = applyChanges(NO_RULES, changes);
  if ('reason' in rules) {
    throw new QuorateError('PROTOCOL_MISMATCH', `the node returned invalid access rules: ${rules.reason}`);
  }
  return { state: new AccessState(rules, revision), admin };
}

/** Applies changes that were made for `access`. If the rules have changed since, they are rejected. */
export async function sendChanges(
  { state, admin }: ClusterAccess,
  changes: readonly AccessChange[],
): Promise<void> {
  if (changes.length === 0) return;
  await admin.call('changeAccess', { ifRevision: state.revision }, { body: JSON.stringify(changes) });
}

/** Maximum number of attempts when the rules are modified concurrently. */
const MAX_ATTEMPTS = 20;

/** Computes changes from the current rules, applies them, and returns them. */
export async function updateAccess(
  context: AccessContext,
  changesFor: (state: AccessState) => readonly AccessChange[],
): Promise<readonly AccessChange[]> {
  for (let attempt = 1; ; attempt += 1) {
    const access = await fetchAccess(context);
    const changes = changesFor(access.state);
    try {
      await sendChanges(access, changes);
      return changes;
    } catch (error) {
      const isConflict =
        QuorateError.is(error) && error.details.reason === 'the access rules were modified concurrently';
      if (!isConflict || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}
