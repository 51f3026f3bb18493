/**
 * The whole replicated state: the tables, plus a few numbers such as the revision. To add a table, add it to `Tables`
 * below; the state's hash and its snapshots are derived from that interface.
 */
import { invariant } from '../contract/assert.ts';
import { ALL_IN_MEMORY, type StateMemory } from '../rows/cold-blocks.ts';
import { FenceTable } from '../fences/fence-table.ts';
import { History, type Savepoint } from '../history/history.ts';
import { LeaseTable } from '../leases/lease-table.ts';
import type { Past } from '../records/past.ts';
import { Progress } from '../entry/progress.ts';
import { RecordTable } from '../records/record-table.ts';
import { RevisionTimes } from '../history/revision-times.ts';
import { SESSION_LIMITS, type SessionLimits, SessionTable } from '../sessions/session-table.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { hashScalars } from '../digest/state-hash.ts';
import { Unfinished } from '../entry/unfinished-entry.ts';
import { ValueBlocks, type ValueWanted } from '../rows/value-blocks.ts';

export interface Tables {
  readonly records: RecordTable;
  readonly history: History;
  readonly leases: LeaseTable;
  readonly sessions: SessionTable;
  readonly fences: FenceTable;
}

/** What every table provides: a hash of its content. */
interface Table {
  readonly digest: SetDigest;
}

export class State extends Progress {
  readonly tables: Tables;
  /** Stores the bytes of all values, in memory or on disk. The placement of a value may differ between nodes. */
  readonly values: ValueBlocks;
  /** Records when revisions were reached, so that a leader can compact history by age. Not replicated. */
  readonly times = new RevisionTimes();
  /**
   * The remaining work of a partly applied log entry. Finish it before applying the next entry or reading the state.
   */
  readonly unfinished = new Unfinished();

  constructor(sessionLimits: SessionLimits = SESSION_LIMITS, memory: StateMemory = ALL_IN_MEMORY) {
    super();
    this.values = new ValueBlocks(memory);
    this.tables = emptyTables(sessionLimits, this.values, memory.keySeed);
  }

  override beginEntry(index: number, clusterTimeMs: number, term: number): void {
    super.beginEntry(index, clusterTimeMs, term);
    this.times.passed(this.clusterTimeMs, this.revision);
  }

  /**
   * Returns the parts of the state that reads need. `wanted` says whether the reads return the bytes of values, only
   * their lengths, or neither.
   */
  view(wanted: ValueWanted = 'value'): Past {
    const { records, history } = this.tables;
    return { records, history, revision: this.revision, wanted };
  }

  /** Returns a point to roll back to. Call this after an operation has begun and before its first change. */
  savepoint(): Savepoint {
    invariant(!this.hasChanged, 'a savepoint stands before the first change');
    return this.tables.history.savepoint();
  }

  *takeBack(savepoint: Savepoint): Generator<void> {
    yield* this.tables.records.takeBack(savepoint);
    this.takeBackRevision();
  }

  /**
   * Returns the hash of the state: all tables, the revision, the replicated clock, the oldest readable revision and the
   * origin. The applied index is left out, so a no-op entry does not change the hash.
   */
  digest(): string {
    const all = new SetDigest();
    const tables: readonly Table[] = Object.values(this.tables);
    for (const table of tables) all.add(table.digest);
    all.add(hashScalars(this.revision, this.clusterTimeMs, this.tables.history.floor, this.origin));
    return all.print();
  }
}

function emptyTables(sessionLimits: SessionLimits, values: ValueBlocks, keySeed: number): Tables {
  const history = new History(values, keySeed);
  const leases = new LeaseTable();
  const records = new RecordTable({ history, leases, values, keySeed });
  return { records, history, leases, sessions: new SessionTable(sessionLimits), fences: new FenceTable() };
}
