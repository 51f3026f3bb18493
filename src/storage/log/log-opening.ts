/**
 * Opens the log in these steps. Nothing is written until step 2 has accepted the log.
 *
 * 1. Read the two records of how far the log was durable: the state record in LevelDB and the watermark file.
 * 2. Scan the log, and reject it if anything is corrupt or missing (recovery-checks.ts).
 * 3. Reset the log if it does not continue from the newest snapshot (`findSnapshotAheadOfLog`).
 * 4. Record the log's current end in the watermark file.
 */
import type { DurableState } from '../../raft/contract/io.ts';
import type { Membership, MembershipAt } from '../../raft/contract/membership.ts';
import type { HardState, LogIndex, LogPosition, TermRun } from '../../raft/contract/types.ts';
import type { EarlierLog } from '../contract/earlier-formats.ts';
import { corruptError, dataLossError, unsupportedFormatError } from '../contract/errors.ts';
import { type ChainPoint, chainStart } from '../contract/hash-chain.ts';
import type { FileEngine, KeyValueEngine } from '../contract/interfaces.ts';
import type { SnapshotManifest } from '../snapshots/interfaces.ts';
import type { SnapshotFiles } from '../snapshots/snapshot-files.ts';
import { readState } from './log-records.ts';
import { type LogScan, scanLog } from './log-scan.ts';
import { DurableLog, MAX_BLOCK_BYTES, MAX_CACHE_BYTES } from './log-store.ts';
import { findRecoveryError } from './recovery-checks.ts';
import { type LogOnDisk, resetLogToSnapshot, writeWatermark } from './startup-writes.ts';
import { type DecodedState, STATE_VERSION, type StateRecord } from './state-record.ts';
import { DurableWatermark, type ScheduleTimer } from './watermark.ts';
import {
  decodeWatermarkFile,
  WATERMARK_FILE,
  WATERMARK_VERSION,
  type WatermarkSlots,
} from './watermark-slots.ts';

export interface OpenLogOptions {
  readonly engine: KeyValueEngine;
  readonly files: FileEngine;
  readonly snapshots: SnapshotFiles;
  /**
   * The directory's random id, as 32 hex digits. It seeds the log's hash chain, so that a log copied from
   * another directory is rejected.
   */
  readonly incarnation: string;
  readonly genesisMembership: Membership;
  readonly earlierLog?: EarlierLog | undefined;
  readonly schedule: ScheduleTimer;
  /** Called with a warning about each corrupt file that does not prevent the log from opening. */
  readonly warn: (message: string) => void;
  /** @default MAX_BLOCK_BYTES */
  readonly maxBlockBytes?: number;
  /** @default MAX_CACHE_BYTES */
  readonly maxCacheBytes?: number;
}

const NO_TERM: HardState = { term: 0, votedFor: null };

export async function openLog(options: OpenLogOptions): Promise<DurableLog> {
  const { engine, files, snapshots } = options;
  const start = chainStart(options.incarnation);
  const slots = await readWatermarkFile(files);
  const { found, stored } = await readStoredState(engine, start);
  await snapshots.load(stored.base.index > 0);
  const wantedIndexes = [slots?.newest?.end.index ?? 0, stored.end.index];
  const scan = await scanLog(
    engine,
    stored.base,
    membershipAtLogStart(stored.base.index, options),
    wantedIndexes,
  );

  const rejection = findRecoveryError({ slots, state: found, scan, start });
  if (rejection !== null) throw rejection;
  if (slots?.unreadable === 1) {
    options.warn('one watermark file slot is unreadable; using the redundant slot');
  }

  const log: LogOnDisk = {
    engine,
    files,
    watermark: slots?.newest ? { ...slots.newest, earlierFormat: options.earlierLog?.format } : null,
    state: clampStateToScan(scan, stored),
  };
  const snapshot = await findSnapshotAheadOfLog(scan, log.state.commitHint, snapshots, options.warn);
  if (snapshot !== null) {
    await resetLogToSnapshot(log, snapshot, options.incarnation);
    // The log is now empty. Open it again from the beginning, exactly as a restart at this point would.
    return openLog(options);
  }
  const { state } = log;
  const written = await writeWatermark(files, log.watermark, state);
  const { earlierLog } = options;
  return new DurableLog({
    engine,
    earlierLog: earlierLog && { ...earlierLog, lastTerm: Math.min(earlierLog.lastTerm, scan.end.term) },
    recovered: toDurableState({ ...scan, terms: mergeTermRuns(scan, snapshots.manifests[0]) }, state),
    clusterTimeMs: Math.max(scan.clusterTimeMs, ...snapshots.manifests.map((each) => each.clusterTimeMs)),
    state,
    maxBlockBytes: options.maxBlockBytes ?? MAX_BLOCK_BYTES,
    maxCacheBytes: options.maxCacheBytes ?? MAX_CACHE_BYTES,
    schedule: options.schedule,
    watermark: (onFailure) => new DurableWatermark({ files, schedule: options.schedule, written, onFailure }),
  });
}

/**
 * Rejects with CORRUPT or REPAIRING, as `openLog` would, if LevelDB's write-ahead log has lost acknowledged
 * writes. Writes nothing, and scans the log only if there is a sign of loss.
 */
export async function assertWalComplete(
  { engine, files, incarnation }: Pick<OpenLogOptions, 'engine' | 'files' | 'incarnation'>,
  wal: { readonly hasCorruptRecord: boolean },
): Promise<void> {
  const start = chainStart(incarnation);
  const slots = await readWatermarkFile(files);
  const { found, stored } = await readStoredState(engine, start);
  if (!wal.hasCorruptRecord && stored.writes >= (slots?.newest?.writes ?? 0)) return;
  const noMembers = { index: 0, membership: { voters: [], outgoing: [], learners: [] } };
  const scan = await scanLog(engine, stored.base, noMembers, [
    slots?.newest?.end.index ?? 0,
    stored.end.index,
  ]);
  const rejection = findRecoveryError({ slots, state: found, scan, start });
  if (rejection !== null) throw rejection;
}

/** Reads the state record. `stored` is that of an empty log if the record is missing or corrupt. */
async function readStoredState(
  engine: KeyValueEngine,
  start: ChainPoint,
): Promise<{ readonly found: DecodedState; readonly stored: StateRecord }> {
  const found = await readState(engine);
  if (found.kind === 'unsupported') {
    throw unsupportedFormatError('the hard state record', found.version, STATE_VERSION);
  }
  return { found, stored: found.kind === 'valid' ? found.state : initialStateRecord(start) };
}

async function readWatermarkFile(files: FileEngine): Promise<WatermarkSlots | null> {
  const file = await files.read(WATERMARK_FILE);
  if (file === null) return null;
  const slots = decodeWatermarkFile(file);
  if (slots.unsupported !== null) {
    throw unsupportedFormatError('the watermark file', slots.unsupported, WATERMARK_VERSION);
  }
  return slots;
}

function initialStateRecord(start: ChainPoint): StateRecord {
  return { writes: 0, hardState: NO_TERM, commitHint: 0, base: start, end: start, origin: start.hash };
}

/**
 * Returns the membership to assume at the start of the log. That is the cluster's initial membership if the
 * log was never compacted, and otherwise the newest snapshot's membership. Membership entries in the log
 * override it.
 */
function membershipAtLogStart(
  base: LogIndex,
  { snapshots, genesisMembership }: OpenLogOptions,
): MembershipAt {
  const newest = base === 0 ? undefined : snapshots.manifests[0];
  if (newest === undefined) return { index: base, membership: genesisMembership };
  return { index: Math.min(base, newest.membershipIndex), membership: newest.membership };
}

/**
 * Returns the term runs of the log, preceded by those of compacted entries that the newest snapshot has
 * stored.
 */
function mergeTermRuns({ base, terms }: LogScan, newest: SnapshotManifest | undefined): readonly TermRun[] {
  const earlier = newest?.terms.filter(({ from }) => from <= base.index) ?? [];
  if (earlier.at(-1)?.term !== base.term) return terms;
  return [...earlier, ...terms.filter(({ term }) => term > base.term)];
}

/**
 * Returns a copy of `record` with the log end that the scan found, and with the commit index clamped to the
 * log.
 */
function clampStateToScan(scan: LogScan, record: StateRecord): StateRecord {
  const commitHint = Math.max(scan.base.index, Math.min(record.commitHint, scan.end.index));
  return { ...record, end: scan.end, commitHint };
}

function toDurableState({ base, end, terms, memberships }: LogScan, state: StateRecord): DurableState {
  return {
    hardState: state.hardState,
    base: { index: base.index, term: base.term },
    last: { index: end.index, term: end.term },
    terms,
    memberships,
    commitHint: state.commitHint,
  };
}

/**
 * Ensures at startup that the log continues from the newest snapshot. Only the newest snapshot is compared,
 * because only that snapshot can have come from another node. The action depends on the snapshot's last
 * entry:
 *
 *   it is in the log                        keep both the log and the snapshot
 *   it is after the log's end               discard the log, and start an empty log after the snapshot
 *   the log has another term at its index   discard the log, and start an empty log after the snapshot
 *   it is before the last compacted entry   ignore the snapshot, which is too old
 *
 * Returns the snapshot that must replace the log, or null if the log already continues from the newest
 * snapshot. Drops snapshots that are too old or corrupt. Rejects with REPAIRING if the log is compacted and
 * no snapshot covers the removed entries.
 */
async function findSnapshotAheadOfLog(
  log: LogScan,
  commitHint: LogIndex,
  snapshots: SnapshotFiles,
  warn: (message: string) => void,
): Promise<SnapshotManifest | null> {
  snapshots.forgetSnapshotsBefore(log.base.index);
  for (const manifest of snapshots.manifests) {
    const { id, last } = manifest;
    if (logContains(log, last)) return null;
    if (last.index <= commitHint) throw corruptError(`snapshot ${id} does not match the committed log`);
    // Verify every chunk of the snapshot first, because the caller will delete the log and rely on the
    // snapshot.
    if (await snapshots.isIntact(manifest)) return manifest;
    warn(`snapshot ${id} is corrupt`);
    snapshots.markCorrupt(manifest);
  }
  if (log.base.index > 0) {
    throw snapshots.readError ?? dataLossError('the base snapshot for the log is missing');
  }
  return null;
}

/**
 * Whether the log contains a snapshot's last entry. If so, log and snapshot agree up to that entry, by Raft's
 * Log Matching property.
 */
function logContains({ base, terms, end }: LogScan, { index, term }: LogPosition): boolean {
  if (index === base.index) return term === base.term;
  return index <= end.index && terms.findLast((run) => run.from <= index)?.term === term;
}
