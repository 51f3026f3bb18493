/**
 * Reads the snapshot and the whole log of a stopped node, to recover a cluster in which no other node has data left. It
 * runs the checks of a normal start, but ignores damage to the log's database if no entry was lost. So it can read a
 * log that the node rejected at startup and moved aside. Left alone, that node would wait forever for its peers to send
 * it new data.
 */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { StateMachine } from '../../../kv/index.ts';
import type { LogIndex } from '../../../raft/contract/types.ts';
import type { OfflineDirectory } from '../../../storage/offline/offline-directory.ts';
import {
  type IdentityRecord,
  type KeyValueEngine,
  openLog,
  SNAPSHOT_CHUNK_BYTES,
  type SnapshotMetadata,
} from '../../../storage/index.ts';
import { readState } from '../../../storage/log/log-records.ts';
import { SnapshotFiles } from '../../../storage/snapshots/snapshot-files.ts';
import {
  encodeWatermarkFile,
  decodeWatermarkFile,
  WATERMARK_FILE,
} from '../../../storage/log/watermark-slots.ts';
import { systemClock } from '../../../transport/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { genesisMembership } from '../../cluster/members/genesis-members.ts';
import { restoreState } from '../../maintenance/snapshots/restore.ts';
import { dataLossError, readIdentity } from './offline-directory.ts';
import { applyLog } from './replay.ts';
import type { StateOptions } from '../../maintenance/snapshots/chunks.ts';

export interface SalvagedState {
  readonly nodeId: string;
  readonly machine: StateMachine;
  /** The index from which the node's history differs from its cluster's; null unless it has stopped for that reason. */
  readonly forkedAt: LogIndex | null;
  readonly origin: Pick<SnapshotMetadata, 'clusterId' | 'last' | 'term' | 'membership'> & {
    /** When the node last wrote its log, by the time of a file; undefined if that file is lost. */
    readonly stateAtMs: number | undefined;
  };
  /**
   * The commit index that the node last stored on disk; the true one may be higher. The leader may have committed later
   * entries and acknowledged them to clients. So `machine` has the whole log applied, even beyond this index.
   */
  readonly committedIndex: LogIndex;
  /**
   * Describes damage that was ignored because no log entry appears to be lost. A loss is detected by comparing the
   * log's metadata with the watermark file, which counts the durable writes to the log. That file may lag by a few
   * writes, so a loss of the very last writes can go unnoticed.
   */
  readonly ignoredDamage: readonly string[];
}

/**
 * Rebuilds the state from the snapshot and the whole log. Rejects with CORRUPT, REPAIRING or FORMAT_UNSUPPORTED if
 * some of the node's data cannot be read, and with DATA_DIR_UNUSABLE if the node never had data.
 */
export async function salvageState(
  directory: OfflineDirectory,
  options: StateOptions,
  interrupt: AbortSignal,
): Promise<SalvagedState> {
  const identity = await readIdentity(directory);
  try {
    return await rebuildState(directory, identity, options, interrupt);
  } catch (error) {
    const isLost = QuorateError.is(error) && (error.code === 'CORRUPT' || error.code === 'REPAIRING');
    throw (isLost ? dataLossError(identity) : null) ?? error;
  }
}

async function rebuildState(
  directory: OfflineDirectory,
  identity: IdentityRecord,
  options: StateOptions,
  interrupt: AbortSignal,
): Promise<SalvagedState> {
  const { nodeId, incarnation, genesis, distrusted } = identity;
  if (distrusted !== null)
    throw new QuorateError('CORRUPT', `the state of ${nodeId} is wrong: ${distrusted}`);
  if (genesis === null) throw noDataError(directory);
  const ignoredDamage = (await directory.findLogDamage()).map(
    ({ file, offset, what }) => `${file}, at byte ${offset}: ${what}`,
  );
  const warn = (message: string): void => void ignoredDamage.push(message);
  const { clusterId } = genesis;
  const { membership: founders } = genesisMembership(genesis);
  const engine = await directory.openDamagedLog();
  if (await replaceLostWatermark(directory, engine)) {
    ignoredDamage.push('the watermark file, which shows whether the last writes are missing');
  }
  const snapshots = new SnapshotFiles({
    directory,
    hadSnapshots: true,
    clusterId: () => clusterId,
    chunkBytes: SNAPSHOT_CHUNK_BYTES,
    warn,
  });
  const { recovered } = await openLog({
    engine,
    files: directory.files,
    snapshots,
    incarnation,
    genesisMembership: founders,
    schedule: systemClock.schedule,
    warn,
  });
  const { base, last, hardState, commitHint, memberships } = recovered;
  if (last.index === 0) throw dataLossError(identity) ?? noDataError(directory);
  const { machine } = await restoreState(snapshots, base.index, { ...options, genesis }, warn);
  const broken = await applyLog(engine, machine, last.index, interrupt);
  if (broken !== null) throw new QuorateError('CORRUPT', broken);
  const membership = memberships.at(-1)?.membership ?? founders;
  const written = await stat(join(directory.path, WATERMARK_FILE)).catch(() => null);
  const stateAtMs = written === null ? undefined : Math.ceil(written.mtimeMs);
  const origin = { clusterId, last, term: hardState.term, membership, stateAtMs };
  return {
    nodeId,
    machine,
    forkedAt: identity.forked?.index ?? null,
    origin,
    committedIndex: commitHint,
    ignoredDamage,
  };
}

/**
 * Recreates a missing or damaged watermark file (the count of durable writes to the log) from the log's metadata. The
 * new file exists only in memory. Returns true if the file was recreated. The file is needed only to detect a truncated
 * log, so its loss should not prevent reading the last copy of the data.
 */
async function replaceLostWatermark({ files }: OfflineDirectory, engine: KeyValueEngine): Promise<boolean> {
  const file = await files.read(WATERMARK_FILE);
  const slots = file === null ? null : decodeWatermarkFile(file);
  if (slots !== null && (slots.newest !== null || slots.unsupported !== null)) return false;
  const found = await readState(engine);
  if (found.kind !== 'valid') return false;
  await files.replace(WATERMARK_FILE, encodeWatermarkFile(found.state));
  return true;
}

function noDataError({ path }: OfflineDirectory): QuorateError {
  return new QuorateError('DATA_DIR_UNUSABLE', `${path} has no data: its node has not joined a cluster yet`);
}
