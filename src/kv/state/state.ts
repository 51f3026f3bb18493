/**
 * The whole replicated state: the tables, plus a few numbers such as the revision. To add a table, add it to
 * `KvTables` below; the state's hash and its snapshots are derived from that interface.
 */

import { invariant } from '../../base/assert.ts';
import { AccessTable } from '../access/access-table.ts';
import { LoginTable } from '../access/login-table.ts';
import type { Rules } from '../contract/rules.ts';
import { STATE_LIMITS, type StateLimits } from '../cost/limits.ts';
import type { WorkMeter } from '../cost/meter.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { hashScalars } from '../digest/state-hash.ts';
import { ApplyProgress } from '../entry/apply-progress.ts';
import { PartiallyAppliedEntry } from '../entry/partially-applied-entry.ts';
import { EventLogTable } from '../event-log/event-log-table.ts';
import { FenceTable } from '../fences/fence-table.ts';
import { KeyHistory, type Savepoint } from '../history/history.ts';
import { RevisionTimes } from '../history/revision-times.ts';
import { ImportTable } from '../imports/import-table.ts';
import { LeaseLimit } from '../leases/lease-limit.ts';
import { LeaseTable } from '../leases/lease-table.ts';
import type { DrainReserve } from '../queues/drain-reserve.ts';
import type { ReadView } from '../records/historical-reads.ts';
import { RecordTable } from '../records/record-table.ts';
import { ALL_IN_MEMORY, type MemoryOptions } from '../rows/memory-options.ts';
import { ValueBlocks, type ValueReadMode } from '../rows/value-blocks.ts';
import { SessionTable } from '../sessions/session-table.ts';
import { DeadlineClocks } from '../tables/deadline-clocks.ts';
import { NEWEST_RULES, RULES } from './rules.ts';

export interface KvTables {
  readonly records: RecordTable;
  readonly history: KeyHistory;
  readonly clocks: DeadlineClocks;
  readonly imports: ImportTable;
  readonly leases: LeaseTable;
  readonly leaseLimit: LeaseLimit;
  readonly sessions: SessionTable;
  readonly fences: FenceTable;
  readonly access: AccessTable;
  readonly logins: LoginTable;
  readonly eventLog: EventLogTable;
}

/** What every table provides: a hash of its content. */
interface HashedTable {
  readonly digest: SetDigest;
}

export class KvState extends ApplyProgress {
  readonly tables: KvTables;
  readonly limits: StateLimits;
  /**
   * Stores the bytes of all values, in memory or on disk. The placement of a value may differ between nodes.
   */
  readonly values: ValueBlocks;
  /** Records when revisions were reached, so that a leader can compact history by age. Not replicated. */
  readonly times = new RevisionTimes();
  /** The rules of the entry that is being applied. */
  rules: Rules = RULES[NEWEST_RULES];
  /** See `StateMachine.putCount`. Not replicated. */
  putCount = 0;
  /** The most bytes of jobs that one take has returned. Used only for cost estimates. Not replicated. */
  largestTakeBytes = 0;
  /** Null unless the store is full. Not replicated. */
  drainReserve: DrainReserve | null = null;
  /**
   * The remaining work of a partly applied log entry. Finish it before applying the next entry or reading the
   * state.
   */
  readonly unfinished = new PartiallyAppliedEntry(this.meter);
  /** See `StateMachine.sortKeysAt`. Not replicated. */
  sortKeysAtIndex = Number.POSITIVE_INFINITY;

  constructor(stateLimits: StateLimits = STATE_LIMITS, memory: MemoryOptions = ALL_IN_MEMORY) {
    super();
    this.limits = stateLimits;
    this.values = new ValueBlocks(this.meter, memory);
    this.tables = emptyTables(this.meter, stateLimits, this.values, memory.keySeed);
  }

  override beginEntry(index: number, clusterTimeMs: number, term: number): void {
    super.beginEntry(index, clusterTimeMs, term);
    this.times.record(this.clusterTimeMs, this.revision);
  }

  /**
   * Returns the parts of the state that reads need. `wanted` says whether the reads return the bytes of
   * values, only their lengths, or neither. `clusterTimeMs` counts if it is later than the last entry.
   */
  readView(wanted: ValueReadMode = 'value', clusterTimeMs = 0): ReadView {
    const { records, history, clocks } = this.tables;
    const nowMs = Math.max(this.clusterTimeMs, clusterTimeMs);
    return {
      records,
      history,
      clocks,
      meter: this.meter,
      limits: this.limits,
      revision: this.revision,
      wanted,
      nowMs,
    };
  }

  /** Returns a point to roll back to. Call this after an operation has begun and before its first change. */
  savepoint(): Savepoint {
    invariant(!this.hasChanged, 'a savepoint must be taken before the first change of an operation');
    return this.tables.history.savepoint();
  }

  *rollBack(savepoint: Savepoint): Generator<unknown, void> {
    const rest = this.takeDeferredWork();
    if (rest !== null) yield* rest;
    yield* this.tables.records.rollBack(savepoint);
    this.rollBackRevision();
  }

  /**
   * Returns the hash of the state: all tables, the revision, the replicated clock, the oldest readable
   * revision and the origin. The applied index is left out, so a no-op entry does not change the hash.
   */
  digest(): string {
    const all = new SetDigest();
    const tables: readonly HashedTable[] = Object.values(this.tables);
    for (const table of tables) all.add(table.digest);
    all.add(hashScalars(this.revision, this.clusterTimeMs, this.tables.history.compactRevision, this.origin));
    return all.toHex();
  }
}

function emptyTables(
  meter: WorkMeter,
  stateLimits: StateLimits,
  values: ValueBlocks,
  keySeed: number,
): KvTables {
  const history = new KeyHistory(meter, values, keySeed);
  const leases = new LeaseTable(meter);
  const clocks = new DeadlineClocks();
  const records = new RecordTable({ meter, history, leases, clocks, values, keySeed });
  return {
    records,
    history,
    clocks,
    imports: new ImportTable(),
    leases,
    leaseLimit: new LeaseLimit(leases.quotas),
    sessions: new SessionTable(meter, stateLimits),
    fences: new FenceTable(meter),
    access: new AccessTable(meter),
    logins: new LoginTable(meter),
    eventLog: new EventLogTable(meter),
  };
}
