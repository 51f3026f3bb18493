/** Holds the records of backups, drills and failovers, and executes `eventLogWrite`. */

import { invariant } from '../../base/assert.ts';
import { EVENT_LOG_KINDS, type EventLogKind } from '../../ops/event-log.ts';
import type { HandlerResult, OperationOf } from '../../ops/index.ts';
import type { TableRows } from '../contract/state-row.ts';
import { COST_US, type WorkMeter } from '../cost/meter.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { hashEventLogRecord } from '../digest/state-hash.ts';
import type { StateWithTables } from '../entry/apply-progress.ts';

/** How many records of each kind are kept. The limits must be the same on every node. */
export const MAX_EVENT_LOG_RECORDS: Readonly<Record<EventLogKind, number>> = {
  backup: 1,
  drill: 100,
  failover: 100,
};

export type EventLogRecord = TableRows['eventLog'];

/**
 * The records of each kind, in the order in which they were written. Their times may come from wrong clocks.
 */
export type EventLog = Readonly<Record<EventLogKind, readonly EventLogRecord[]>>;

export class EventLogTable {
  readonly digest = new SetDigest();
  #current: EventLog = { backup: [], drill: [], failover: [] };
  readonly #meter: WorkMeter;

  constructor(meter: WorkMeter) {
    this.#meter = meter;
  }

  /** Every change replaces this object. */
  get current(): EventLog {
    return this.#current;
  }

  /**
   * Stores the record, and drops the one that was written first if there are too many. See `eventLogWrite`.
   */
  write({ kind: number, atMs, details }: Omit<EventLogRecord, 'type'>, minGapMs = 0): boolean {
    const kind = EVENT_LOG_KINDS[number];
    invariant(kind !== undefined, 'an event log record must have a known kind');
    const before = this.#current[kind];
    if (before.some((other) => Math.abs(other.atMs - atMs) < minGapMs)) return false;
    // The copy keeps the record from holding on to the whole log entry.
    const record = { type: 'eventLog', kind: number, atMs, details: Uint8Array.from(details) } as const;
    const place = before.findIndex((other) => other.atMs === atMs);
    const after =
      place < 0 ? [...before, record].slice(-MAX_EVENT_LOG_RECORDS[kind]) : before.with(place, record);
    for (const each of [...before, ...after]) {
      this.#meter.charge(COST_US.row + COST_US.valueByte * each.details.length);
    }
    before.forEach((each, position) => this.digest.subtract(hashEventLogRecord(position, each)));
    after.forEach((each, position) => this.digest.add(hashEventLogRecord(position, each)));
    this.#current = { ...this.#current, [kind]: after };
    return true;
  }

  rows(): readonly EventLogRecord[] {
    return EVENT_LOG_KINDS.flatMap((kind) => this.#current[kind]);
  }
}

export function executeEventLogWrite(
  { tables: { eventLog }, revision }: StateWithTables<{ readonly eventLog: EventLogTable }>,
  operation: OperationOf<'eventLogWrite'>,
): HandlerResult<'eventLogWrite'> {
  return { type: 'eventLogWrite', revision, isStored: eventLog.write(operation, operation.minGapMs) };
}
