import type { KvClient } from '../../api/local-client.ts';
import type { EventLogRecord } from '../../kv/event-log/event-log-table.ts';
import { nextBackupSchedule } from '../event-log/backup-schedule.ts';
import { writeToEventLog } from '../event-log/event-log.ts';
import { NO_BACKUP_AT_MS, restoredFromOf } from '../event-log/restore-origin.ts';
import { BackupJobs } from './backup-jobs.ts';
import type { NodeAdminDeps } from './node-admin-deps.ts';

const RECORD_TIMEOUT_MS = 10_000;

/** What a node knows about the backups of its cluster, from the event log and from the backup jobs. */
export class BackupRecords {
  readonly jobs = new BackupJobs();
  readonly #node: NodeAdminDeps;
  readonly #client: KvClient;

  constructor(node: NodeAdminDeps, client: KvClient) {
    this.#node = node;
    this.#client = client;
  }

  /**
   * Records that a client has received a complete snapshot. `everyMs` is the interval that the client has
   * named.
   */
  async recordSaved(everyMs: number | null, archivesLog = false): Promise<void> {
    const { wallClock } = this.#node.status();
    if (wallClock === null) return;
    try {
      const schedule = nextBackupSchedule(this.last, wallClock.nowMs, everyMs);
      const details = { ...schedule, archivesLog, restoredFrom: this.restoredFrom };
      const record = { kind: 'backup', atMs: wallClock.nowMs, details } as const;
      await writeToEventLog(this.#client, record, RECORD_TIMEOUT_MS);
    } catch (error) {
      this.#node.events.log.warn({ err: error }, 'failed to record the time of a completed backup');
    }
  }

  /** The record of the last backup that a client has fetched from any node. */
  get last(): EventLogRecord | undefined {
    return this.#node.current.serving?.machine.eventLog.backup.findLast(
      ({ atMs }) => atMs !== NO_BACKUP_AT_MS,
    );
  }

  /** The ids of the clusters that this one was restored from, newest first; undefined if there are none. */
  get restoredFrom(): readonly string[] | undefined {
    const machine = this.#node.current.serving?.machine;
    return machine && restoredFromOf(machine);
  }
}
