/**
 * Remembers the clusters that a cluster was restored from, so that its backups may replace theirs. The list
 * is a detail of the event log's record of the last backup: every member gets it with the state, and no
 * format changes. A restore writes it, and each later record of a backup repeats it.
 */
import * as v from 'valibot';

import type { StateMachine } from '../../kv/index.ts';
import { parseEventDetails, toEventLogWrite } from './event-log.ts';

/** The newest ids are kept. With 35 bytes each, they fill about half of a record. */
const MAX_RESTORED_FROM = 64;
/** The time of a record that a restore has written for a state without a recorded backup. */
export const NO_BACKUP_AT_MS = 0;

const detailsSchema = v.object({ restoredFrom: v.array(v.string()) });

/** Returns the ids of the clusters that the state was restored from, newest first; undefined for none. */
export function restoredFromOf({ eventLog }: Pick<StateMachine, 'eventLog'>): readonly string[] | undefined {
  const details = eventLog.backup.map(parseEventDetails).at(-1);
  return v.is(detailsSchema, details) ? details.restoredFrom.slice(0, MAX_RESTORED_FROM) : undefined;
}

/** Records in a state that is about to be restored which clusters it has belonged to, newest first. */
export function recordRestoreOrigin(machine: StateMachine, clusterIds: readonly string[]): void {
  const last = machine.eventLog.backup.at(-1);
  const earlier = restoredFromOf(machine) ?? [];
  const restoredFrom = [...new Set([...clusterIds, ...earlier])].slice(0, MAX_RESTORED_FROM);
  const details = { ...(last && parseEventDetails(last)), restoredFrom };
  machine.writeEventLog(toEventLogWrite({ kind: 'backup', atMs: last?.atMs ?? NO_BACKUP_AT_MS, details }));
}
