/**
 * What this node has heard from backup jobs. It is kept in memory, because a job repeats it. Times are
 * uptimes.
 */

/**
 * A job repeats its failure every few seconds. That of a job that has stopped is forgotten after this time.
 */
export const FAILURE_RETENTION_MS = 60_000;

export class BackupJobs {
  #archived: { readonly index: number; readonly atMs: number } | null = null;
  #failure: { readonly code: string; readonly atMs: number } | null = null;

  /** The last entry that a log archive had when it last asked this node. */
  get archivedIndex(): number | null {
    return this.#archived?.index ?? null;
  }

  recordArchived(index: number, atMs: number): void {
    this.#archived = { index, atMs };
  }

  /** `code` is null if the job's directory is usable again. */
  recordFailure(code: string | null, atMs: number): void {
    this.#failure = code === null ? null : { code, atMs };
  }

  /**
   * `archiveKnownMs` is the age of the last backup if its job archives the log, and otherwise null. With it,
   * a job that has stopped is missed even after a restart of the node from which it read.
   */
  status(
    nowMs: number,
    archiveKnownMs: number | null,
  ): { readonly backupFailure: string | null; readonly archiveMsAgo: number | null } {
    const failure = this.#failure;
    const unaskedMs = archiveKnownMs === null ? null : Math.min(nowMs, archiveKnownMs);
    return {
      backupFailure: failure !== null && nowMs - failure.atMs < FAILURE_RETENTION_MS ? failure.code : null,
      archiveMsAgo: this.#archived === null ? unaskedMs : nowMs - this.#archived.atMs,
    };
  }
}
