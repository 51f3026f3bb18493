/**
 * The operation that writes to the event log: the cluster's records of backups, drills and failovers
 * (kv/event-log). As keys, they would take revisions, and appear in the scans and watches of applications.
 */
import { defineOp } from './spec.ts';

/** The field `kind` of the operation is a position in this list. */
export const EVENT_LOG_KINDS = ['backup', 'drill', 'failover'] as const;
export type EventLogKind = (typeof EVENT_LOG_KINDS)[number];

export const MAX_EVENT_LOG_DETAILS_BYTES = 4_096;
/** The end of the range of a JavaScript `Date`. */
export const MAX_DATE_MS = 8.64e15;

/**
 * Stores a record, or replaces the one of the same kind and time. `atMs` is in milliseconds since 1970, and
 * `details` is a JSON object. Nothing is stored if a record of that kind is less than `minGapMs` away from
 * `atMs`. The operation creates no revision of the store.
 */
export const eventLogWrite = defineOp({
  tag: 18,
  since: 3,
  priority: 'normal',
  permission: 'admin',
  request: { kind: 'count', atMs: 'count', minGapMs: 'count', details: 'value' },
  response: { isStored: 'bool' },
});
