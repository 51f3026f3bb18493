/**
 * Builds a state machine from the rows of a snapshot (state-row.ts). The snapshot's history is replayed
 * through the normal write code, so versions, deleted keys and digests match the original state.
 *
 * A snapshot does not record when each revision was created (`RevisionTimes`). So a leader that started from
 * a snapshot does not know the age of its history, and may keep that history for up to one extra retention
 * period.
 */
import { invariant, unreachable } from '../base/assert.ts';
import { IdMap } from '../base/id-map.ts';
import { NO_LEASE } from '../ops/records.ts';
import type { Revision } from './contract/operation-and-query-types.ts';
import type { NewClusterRow, ScalarsRow, StateRow, TableRows } from './contract/state-row.ts';
import { STATE_LIMITS, type StateLimits } from './cost/limits.ts';
import { EMPTY_STORE_REVISION } from './entry/apply-progress.ts';
import { ALL_IN_MEMORY, type MemoryOptions } from './rows/memory-options.ts';
import { resetStateForNewCluster } from './state/new-cluster.ts';
import { KvState } from './state/state.ts';
import { StateMachine } from './state-machine.ts';
import { keyToLatin1 } from './tables/key-text.ts';

export class StateRestorer {
  readonly #state: KvState;
  #scalars: ScalarsRow | null = null;
  /** There are several if a restored cluster was backed up before its first entry, and restored again. */
  readonly #newClusters: NewClusterRow[] = [];
  /** The revision of the last replayed change. */
  #revision: Revision = EMPTY_STORE_REVISION;
  /**
   * Leases that no longer exist, but that old records in the snapshot refer to. They are recreated
   * temporarily so that history can be replayed, and `finish` removes them again.
   */
  readonly #endedLeases = new IdMap<bigint, true>();

  /** `stateLimits` must be the limits of the state machine from which the snapshot was taken. */
  constructor(stateLimits: StateLimits = STATE_LIMITS, memory: MemoryOptions = ALL_IN_MEMORY) {
    this.#state = new KvState(stateLimits, memory);
    this.#state.tables.records.order.defer();
  }

  /** Adds the next row of the snapshot. Throws if the row contradicts earlier rows. */
  add(row: StateRow): void {
    const { leases, fences, access, eventLog, records } = this.#state.tables;
    switch (row.type) {
      case 'scalars':
        this.#scalars = row;
        break;
      case 'lease':
        leases.grant(row, row.principal);
        break;
      case 'leaseLimit':
        this.#state.tables.leaseLimit.set(row.maxLeases);
        break;
      case 'clocks':
        this.#state.tables.clocks.restore(row);
        break;
      case 'session':
      case 'storedResponse':
        this.#addToSessions(row);
        break;
      case 'fence':
        fences.set(row);
        break;
      case 'access':
        access.restore(row);
        break;
      case 'login':
        this.#state.tables.logins.add(row);
        break;
      case 'eventLog':
        eventLog.write(row);
        break;
      case 'import':
        this.#state.tables.imports.set(row);
        break;
      case 'record':
        this.#addPlaceholderLeaseIfMissing(row.record.lease);
        records.restore(row.record);
        break;
      case 'put':
      case 'delete':
        this.#replayHistoryRow(row);
        break;
      case 'newCluster':
        this.#newClusters.push(row);
        break;
      default:
        unreachable(row);
    }
  }

  #addToSessions(row: TableRows['sessions']): void {
    const { sessions } = this.#state.tables;
    if (row.type === 'session') {
      sessions.open(row);
      sessions.acknowledge(row.id, row.acknowledgedThrough);
      return;
    }
    invariant(
      sessions.find(row.session) !== null,
      'invalid snapshot: stored response must follow its session row',
    );
    sessions.storeResponse(row.session, row.sequence, row.response);
  }

  #replayHistoryRow(row: TableRows['history']): void {
    const { records } = this.#state.tables;
    invariant(row.revision >= this.#revision, 'snapshot history rows must be in revision order');
    this.#revision = row.revision;
    const text = keyToLatin1(row.key);
    if (row.type === 'delete') {
      records.remove(text, records.rowOf(text), row.revision);
      return;
    }
    this.#addPlaceholderLeaseIfMissing(row.lease);
    records.put(text, records.find(text), row.key, row.value, row.revision, row);
  }

  #addPlaceholderLeaseIfMissing(id: bigint): void {
    const { leases } = this.#state.tables;
    if (id === NO_LEASE || leases.find(id) !== null) return;
    leases.grant({ id, ttlMs: 0, deadlineMs: 0, isInherited: false, isShared: false }, 'node');
    this.#endedLeases.set(id, true);
  }

  /** Aborts the restore and frees the values stored on disk. Call this instead of `finish`. */
  abandon(): void {
    this.#state.values.close();
  }

  /** Returns the restored state machine. Call this after the last row. See also `StateMachine.sortKeysAt`. */
  finish(): StateMachine {
    const { leases, history } = this.#state.tables;
    const scalars = this.#scalars;
    invariant(scalars !== null, 'snapshot metadata row is missing');
    // Check that no history is missing: replaying the snapshot's changes must end at the snapshot's revision.
    // A snapshot whose history is fully compacted has no changes and is exempt. This occurs after a restore
    // from a backup.
    const hasNoHistory =
      this.#revision === EMPTY_STORE_REVISION && scalars.compactRevision >= scalars.revision;
    invariant(
      hasNoHistory || scalars.revision === this.#revision,
      'snapshot history must end at the snapshot revision',
    );
    for (const [id] of this.#endedLeases) leases.remove(id);
    if (scalars.compactRevision > history.compactRevision) history.compact(scalars.compactRevision);
    this.#state.restore(scalars);
    for (const row of this.#newClusters) resetStateForNewCluster(this.#state, row);
    return new StateMachine(this.#state);
  }
}
