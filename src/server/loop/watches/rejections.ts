/** The reasons why a node rejects or cancels a watch. */
import type { ChangeLog } from '../../../kv/records/change-log.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { ClientMessage } from '../../../wire/messages/client-protocol.ts';
import { IMPORTING_MESSAGE } from '../../../wire/messages/failure-to-error.ts';
import type { RequestRejection } from '../../access/authorization/rejections.ts';
import { checkRange } from '../../access/authorization/request-checks.ts';
import type { NodeLimits } from '../../config/settings.ts';

export type OpenWatchRequest = Extract<ClientMessage, { type: 'watch' }>;

/**
 * Returns why a new watch is rejected, or null. `others` is the number of watches that the connection already
 * has. `leaderless` is the error message if the cluster is known to have no leader.
 */
export function checkNewWatch(
  { range, from }: OpenWatchRequest,
  others: number,
  leaderless: string | null,
  changes: ChangeLog,
  limits: NodeLimits,
): RequestRejection | null {
  const { maxWatchesPerConnection: max } = limits;
  if (others >= max) {
    return {
      code: 'OVERLOADED',
      message: `this connection has reached its limit of ${max} watches (maxWatchesPerConnection)`,
    };
  }
  if (leaderless !== null) return { code: 'NO_QUORUM', message: leaderless };
  return from < changes.compactRevision ? compactedRejection(changes) : checkRange(range, limits);
}

/**
 * Returns why an import rules out a watch that began at the revision `from`, or null. An import sends no
 * events, so a watch must end even if this node has applied the whole import in one turn.
 */
export function checkImport(
  from: number,
  { lastImport, changes }: Pick<StateMachine, 'lastImport' | 'changes'>,
): RequestRejection | null {
  if (lastImport === null) return null;
  if (lastImport.phase === 'running') return { code: 'IMPORTING', message: IMPORTING_MESSAGE };
  return from <= lastImport.revision ? compactedRejection(changes) : null;
}

/** Returns the error for a watch whose next changes have been compacted out of history. */
export function compactedRejection({ compactRevision }: ChangeLog): RequestRejection {
  return {
    code: 'COMPACTED',
    message: `the oldest available revision is ${compactRevision}`,
    details: { compactRevision },
  };
}
