/** Holds the records of backups, drills and failovers, and executes `logbookWrite`. */
import type { HandlerResult, OperationOf } from '../../ops/index.ts';
import { LOGBOOK_KINDS, type LogbookKind } from '../../ops/logbook.ts';
import { invariant } from '../contract/assert.ts';
import type { TableRows } from '../contract/state-row.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { hashLogbookRecord } from '../digest/state-hash.ts';
import type { StateWithTables } from '../entry/apply-progress.ts';
import { COST_US, type Meter } from '../cost/meter.ts';

/** How many records of each kind are kept. The limits must be the same on every node. */
export const MAX_LOGBOOK_RECORDS: Readonly<Record<LogbookKind, number>> = {
  backup: 1,
  drill: 100,
  failover: 100,
};

export type LogbookRecord = TableRows['logbook'];

/** The records of each kind, in the order in which they were written. Their times may come from wrong clocks. */
export type Logbook = Readonly<Record<LogbookKind, readonly LogbookRecord[]>>;

export class LogbookTable {
  readonly digest = new SetDigest();
  #current: Logbook = { backup: [], drill: [], failover: [] };
  readonly #meter: Meter;

  constructor(meter: Meter) {
    this.#meter = meter;
  }

  /** Every change replaces this object. */
  get current(): Logbook {
    return this.#current;
  }

  /** Stores the record, and drops the one that was written first if there are too many. See `logbookWrite`. */
  write({ kind: number, atMs, details }: Omit<LogbookRecord, 'type'>, minGapMs = 0): boolean {
    const kind = LOGBOOK_KINDS[number];
    invariant(kind !== undefined, 'a record of the logbook must have a known kind');
    const before = this.#current[kind];
    if (before.some((other) => Math.abs(other.atMs - atMs) < minGapMs)) return false;
    // The copy keeps the record from holding on to the whole log entry.
    const record = { type: 'logbook', kind: number, atMs, details: Uint8Array.from(details) } as const;
    const place = before.findIndex((other) => other.atMs === atMs);
    const after =
      place < 0 ? [...before, record].slice(-MAX_LOGBOOK_RECORDS[kind]) : before.with(place, record);
    for (const each of [...before, ...after])
      this.#meter.charge(COST_US.row + COST_US.valueByte * each.details.length);
    before.forEach((each, position) => this.digest.subtract(hashLogbookRecord(position, each)));
    after.forEach((each, position) => this.digest.add(hashLogbookRecord(position, each)));
    this.#current = { ...this.#current, [kind]: after };
    return true;
  }

  rows(): readonly LogbookRecord[] {
    return LOGBOOK_KINDS.flatMap((kind) => this.#current[kind]);
  }
}

export function executeLogbookWrite(
  { tables: { logbook }, revision }: StateWithTables<{ readonly logbook: LogbookTable }>,
  operation: OperationOf<'logbookWrite'>,
): HandlerResult<'logbookWrite'> {
  return { type: 'logbookWrite', revision, isStored: logbook.write(operation, operation.minGapMs) };
}
