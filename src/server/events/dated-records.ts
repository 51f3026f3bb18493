/**
 * Records that nodes keep in the store, each with its own key, named after a date:
 *
 *   ~drill/2026-12-22T10:36:46.123Z
 */
import type { KvRecord, ScanQuery } from '../../kv/contract/operation-and-query-types.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';

/** Returns a query for the keys of all records with this prefix, the oldest first. */
export function datedRecordsQuery(prefix: string): ScanQuery {
  const range = prefixRange(Buffer.from(prefix));
  return { type: 'scan', range, limit: 0, reverse: false, keysOnly: true, countOnly: false };
}

/** Returns the key of the record for `date`, which is in milliseconds since 1970. */
export function datedKey(prefix: string, date: number): string {
  return `${prefix}${new Date(date).toISOString()}`;
}

/** Returns the date in a record's key, in milliseconds since 1970; NaN if no date follows the prefix. */
export function dateOf(prefix: string, { key }: Pick<KvRecord, 'key'>): number {
  return Date.parse(Buffer.from(key).toString('utf8').slice(prefix.length));
}

type QueryableState = Pick<StateMachine, 'isUnfinished' | 'query'>;

/** Tracks the date of the newest record under a key prefix. */
export class NewestRecordDate {
  readonly #prefix: string;
  readonly #state: () => QueryableState | undefined;
  #date = 0;

  /** `state` returns the state machine, or undefined while the node has no state machine. */
  constructor(prefix: string, state: () => QueryableState | undefined) {
    this.#prefix = prefix;
    this.#state = state;
  }

  /** The date of the newest record, in milliseconds since 1970; 0 if there is no record. */
  get date(): number {
    const state = this.#state();
    // A large log entry is applied over several event-loop turns (`isUnfinished`). Return the cached date meanwhile,
    // because a query would block until the rest of that entry is applied.
    if (state === undefined || state.isUnfinished) return this.#date;
    const newest = { ...datedRecordsQuery(this.#prefix), limit: 1, reverse: true };
    const found = state.query(newest, { maxPageRecords: 1, maxPageBytes: 1 });
    const [last] = found.type === 'scan' ? found.records : [];
    this.#date = last === undefined ? 0 : dateOf(this.#prefix, last) || 0;
    return this.#date;
  }
}
