/**
 * Copies the committed log of a cluster to an archive directory. Nodes retain only a limited amount of log
 * for it:
 *
 *   response of the nodes                                      what the archiver does
 *   one of them: a page that continues the archive             appends it
 *   otherwise, one of them: the entries are compacted, or      saves a snapshot, continues after it, and reports
 *   it has another cluster id or another history               the gap
 *   otherwise                                                  tries again
 *
 * It leaves a cluster that a recovery has replaced, even if that one still responds.
 */

import { exponentialBackoffMs } from '../../base/backoff.ts';
import type { Millis } from '../../base/clock.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import {
  type ArchivePosition,
  decodeLogPage,
  isSamePosition,
  type LogPage,
  pageEndPosition,
  snapshotEndPosition,
} from '../../server/recovery/log-page.ts';
import type { SnapshotManifest } from '../../storage/index.ts';
import { type ErrorCode, QuorateError } from '../../wire/errors.ts';
import type { ArchiveDirectory } from './archive-directory.ts';
import { findRanges, readCatalog } from './catalog.ts';
import { type LogFileLimits, LogWriter } from './log-writer.ts';

/**
 * The time from one request to the next while the archive is current. It is the larger part of the archive's
 * lag.
 */
const POLL_MS = 250;
/**
 * The minimum time after the last stored page before an empty page is stored. An empty page records that the
 * log had no new entries when it was requested.
 */
const IDLE_PAGE_MS = 1_000;
/** How long a node may be unresponsive at first. It doubles after each round of all nodes that fails. */
const FIRST_TIMEOUT_MS = 1_000;
/**
 * The pause after a failed disk operation, and the first pause between two snapshots that gaps make
 * necessary.
 */
const RETRY_MS = 1_000;
/** The longest pause after such a snapshot has failed. */
const MAX_RETRY_MS = 60_000;

/** The errors with which a node says that it does not have the entry after the archive's last one. */
const GAP_CODES: ReadonlySet<ErrorCode> = new Set([
  'COMPACTED',
  'FUTURE_REVISION',
  'WRONG_CLUSTER',
  'HISTORY_FORKED',
]);

export type ArchiverEvent =
  /** The archive is current for the first time, or again after a failure or a gap. */
  | { readonly type: 'current'; readonly revision: number }
  | { readonly type: 'failed'; readonly error: QuorateError }
  /** The entries between the archive's last one and the new snapshot are lost. */
  | { readonly type: 'gap'; readonly reason: QuorateError; readonly snapshot: SnapshotManifest }
  /** The end of an open file was corrupt and is dropped. The archiver fetches those entries again. */
  | { readonly type: 'repaired'; readonly message: string };

/** The methods that return a promise may reject with a `QuorateError`, which the archiver reports. */
export interface LogArchiverOptions {
  readonly dir: ArchiveDirectory;
  readonly fileLimits: LogFileLimits;
  /** The upper limit of the timeout for a node. */
  readonly maxTimeoutMs: Millis;
  /** The upper limit of the pause between two snapshots while the archiver cannot keep up with the log. */
  readonly maxSnapshotPauseMs: Millis;
  /** Returns the addresses of the nodes, in the order in which they should be asked. */
  findNodes(timeoutMs: Millis): Promise<readonly string[]>;
  /**
   * Whether a recovered cluster of this cluster is known. `findNodes` and `saveSnapshot` then use only the
   * recovered cluster.
   */
  isReplaced?(clusterId: string): boolean;
  /** Returns the body of `GET /v1/log`. */
  fetchPage(node: string, after: LogIndex, timeoutMs: Millis): Promise<Uint8Array>;
  /** Saves a snapshot in the directory. */
  saveSnapshot(): Promise<SnapshotManifest>;
  /** The monotonic time. */
  now(): Millis;
  timeOfDayMs(): number;
  report(event: ArchiverEvent): void;
}

export class LogArchiver {
  readonly #options: LogArchiverOptions;
  /** null before `open`, and after a failed disk operation. */
  #writer: LogWriter | null = null;
  /** The last entry in the archive; null if the archive must begin with a snapshot. */
  #last: ArchivePosition | null = null;
  /** The node that responded most recently comes first. */
  #nodes: readonly string[] = [];
  #failedRounds = 0;
  #needsNewFile = false;
  #failure: QuorateError | null = null;
  #appendedAt = Number.NEGATIVE_INFINITY;
  #isReportedCurrent = false;
  #snapshotPauseMs = RETRY_MS;
  #nextSnapshotAt = Number.NEGATIVE_INFINITY;

  constructor(options: LogArchiverOptions) {
    this.#options = options;
  }

  /** The last failure; null if a page was stored since. */
  get failure(): QuorateError | null {
    return this.#failure;
  }

  /** The index of the last archived entry; 0 until the first snapshot is saved. */
  get archivedIndex(): LogIndex {
    return this.#last?.index ?? 0;
  }

  /** Makes the next step close the open file. A restore distrusts a last file that follows a lost one. */
  requestNewFile(): void {
    this.#needsNewFile = true;
  }

  /** Repairs what an earlier job has left, and finds the end of the archive. */
  async open(): Promise<LogWriter> {
    const { dir, fileLimits } = this.#options;
    const writer = await LogWriter.open(dir, fileLimits, (message) =>
      this.#options.report({ type: 'repaired', message }),
    );
    this.#last = await findEndOfArchive(dir);
    this.#writer = writer;
    return writer;
  }

  /** Fetches and stores one page. Returns how long the caller should pause before the next call. */
  async step(): Promise<Millis> {
    const begunAt = this.#options.now();
    try {
      const writer = this.#writer ?? (await this.open());
      const needsNewFile = this.#needsNewFile;
      this.#needsNewFile = false;
      await (needsNewFile ? writer.closeFile() : writer.closeFileIfDue(begunAt));
      const page = this.#last === null ? null : await this.#fetchFromAnyNode(this.#last);
      if (page === null) {
        await this.#beginAfterSnapshot(writer, null);
      } else if (QuorateError.is(page)) {
        await this.#onFailedRound(writer, page);
      } else {
        await this.#store(writer, page);
        if (page.currentRevision === null) return 0;
      }
      return Math.max(0, begunAt + POLL_MS - this.#options.now());
    } catch (error) {
      this.#writer = null;
      this.#reportFailure(error);
      return RETRY_MS;
    }
  }

  /** Closes the open file. No call of `step` may be in progress. */
  async close(): Promise<void> {
    await this.#writer?.closeFile();
  }

  /** Returns the next page. If no node has it, returns the error of one, preferably one that proves a gap. */
  async #fetchFromAnyNode(last: ArchivePosition): Promise<LogPage | QuorateError> {
    if (this.#options.isReplaced?.(last.clusterId) === true) {
      this.#failedRounds += 1;
      return new QuorateError('WRONG_CLUSTER', `a recovery superseded cluster ${last.clusterId}`);
    }
    const { maxTimeoutMs } = this.#options;
    const timeoutMs = exponentialBackoffMs(FIRST_TIMEOUT_MS, this.#failedRounds, maxTimeoutMs);
    const errors: QuorateError[] = [];
    const noteFailure = (error: unknown): null => {
      if (!QuorateError.is(error)) throw error;
      errors.push(error);
      return null;
    };
    if (this.#nodes.length === 0 || this.#failedRounds > 0) {
      this.#nodes = (await this.#options.findNodes(timeoutMs).catch(noteFailure)) ?? this.#nodes;
    }
    for (const node of this.#nodes) {
      const page = await this.#fetchPage(node, last, timeoutMs).catch(noteFailure);
      if (page === null) continue;
      this.#nodes = [node, ...this.#nodes.filter((other) => other !== node)];
      this.#failedRounds = 0;
      return page;
    }
    this.#failedRounds += 1;
    const gap = errors.slice(-this.#nodes.length).find(({ code }) => GAP_CODES.has(code));
    return gap ?? errors.at(-1) ?? new QuorateError('UNAVAILABLE', 'no known nodes');
  }

  async #fetchPage(node: string, last: ArchivePosition, timeoutMs: Millis): Promise<LogPage> {
    const decoded = decodeLogPage(await this.#options.fetchPage(node, last.index, timeoutMs));
    if (decoded.type !== 'page') {
      throw new QuorateError('UNAVAILABLE', `the page from ${node} is ${decoded.type}`);
    }
    const { after } = decoded.page;
    if (after.clusterId !== last.clusterId) {
      throw new QuorateError('WRONG_CLUSTER', `${node} belongs to cluster ${after.clusterId}`);
    }
    if (!isSamePosition(after, last)) {
      throw new QuorateError('HISTORY_FORKED', `${node} diverges from the archive at index ${last.index}`);
    }
    return { ...decoded.page, receivedAtMs: this.#options.timeOfDayMs() };
  }

  /**
   * The first failed round has no effect: an election causes one, and the next round asks the present
   * members.
   */
  async #onFailedRound(writer: LogWriter, error: QuorateError): Promise<void> {
    if (this.#failedRounds === 1) return;
    if (GAP_CODES.has(error.code)) await this.#beginAfterSnapshot(writer, error);
    else this.#reportFailure(error);
  }

  async #store(writer: LogWriter, page: LogPage): Promise<void> {
    const now = this.#options.now();
    if (page.entries.length > 0 || now - this.#appendedAt >= IDLE_PAGE_MS) {
      await writer.append(page, now);
      this.#appendedAt = now;
      this.#failure = null;
      this.#last = pageEndPosition(page);
    }
    if (page.currentRevision === null) return;
    this.#snapshotPauseMs = RETRY_MS;
    if (!this.#isReportedCurrent) this.#options.report({ type: 'current', revision: page.currentRevision });
    this.#isReportedCurrent = true;
  }

  /**
   * Saves a snapshot, from which the archive continues. Each one displaces an older one, so the pause between
   * them doubles until the archive is current.
   */
  async #beginAfterSnapshot(writer: LogWriter, gap: QuorateError | null): Promise<void> {
    if (this.#options.now() < this.#nextSnapshotAt) return;
    const snapshot = await this.#options.saveSnapshot().catch((error: unknown) => {
      this.#snapshotPauseMs = Math.min(this.#snapshotPauseMs, MAX_RETRY_MS);
      this.#reportFailure(error);
      return null;
    });
    this.#nextSnapshotAt = this.#options.now() + this.#snapshotPauseMs;
    this.#snapshotPauseMs = exponentialBackoffMs(this.#snapshotPauseMs, 1, this.#options.maxSnapshotPauseMs);
    if (snapshot === null) return;
    if (gap !== null && this.#last !== null) {
      this.#options.report({ type: 'gap', reason: reasonOfGap(gap, this.#last, snapshot), snapshot });
    }
    await writer.closeFile();
    this.#last = snapshotEndPosition(snapshot);
    this.#nodes = [];
    this.#failedRounds = 0;
    this.#appendedAt = Number.NEGATIVE_INFINITY;
    this.#isReportedCurrent = false;
  }

  #reportFailure(error: unknown): void {
    if (!QuorateError.is(error)) throw error;
    this.#isReportedCurrent = false;
    this.#failure = error;
    this.#options.report({ type: 'failed', error });
  }
}

/**
 * Returns the last entry of the newest log file; null if no snapshot could be restored with the log after it.
 */
async function findEndOfArchive(dir: ArchiveDirectory): Promise<ArchivePosition | null> {
  const catalog = await readCatalog(dir, { check: 'summaries' });
  const newest = catalog.logs.at(-1);
  if (newest === undefined) return null;
  const { last } = newest;
  const isUseful = findRanges(catalog).some(
    ({ first, logs }) =>
      logs.includes(newest) || (first.last.clusterId === last.clusterId && first.last.index > last.index),
  );
  return isUseful ? last : null;
}

function reasonOfGap(
  error: QuorateError,
  last: ArchivePosition,
  { clusterId }: SnapshotManifest,
): QuorateError {
  if (clusterId !== last.clusterId) {
    return new QuorateError('WRONG_CLUSTER', `the cluster ID changed from ${last.clusterId} to ${clusterId}`);
  }
  if (error.code === 'COMPACTED') {
    return new QuorateError('COMPACTED', `the nodes have compacted their logs past index ${last.index}`);
  }
  return new QuorateError(
    'HISTORY_FORKED',
    `the cluster's log no longer contains the archived entry at index ${last.index}`,
  );
}
