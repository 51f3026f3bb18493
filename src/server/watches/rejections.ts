/** The reasons why a node refuses or ends a watch. */
import type { ChangeLog } from '../../kv/records/change-log.ts';
import type { ClientMessage } from '../../wire/messages/client-protocol.ts';
import type { RequestRejection } from '../authorization/rejections.ts';
import { checkRange } from '../authorization/request-checks.ts';
import type { NodeLimits } from '../config/settings.ts';

export type OpenWatchRequest = Extract<ClientMessage, { type: 'watch' }>;

/**
 * Returns why a new watch is refused, or null. `others` is the number of watches that the connection already has.
 * `leaderless` is the error message if the cluster is known to have no leader.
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
      message: `this connection has ${max} watches, its limit (maxWatchesPerConnection)`,
    };
  }
  if (leaderless !== null) return { code: 'NO_QUORUM', message: leaderless };
  return from < changes.compactRevision ? compactedRejection(changes) : checkRange(range, limits);
}

/** Returns the error for a watch whose next changes have been compacted out of history. */
export function compactedRejection({ compactRevision }: ChangeLog): RequestRejection {
  return {
    code: 'COMPACTED',
    message: `history begins at revision ${compactRevision}`,
    details: { compactRevision },
  };
}
