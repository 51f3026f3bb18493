/**
 * Salvages the longest consistent prefix of a stopped node's history: the newest intact snapshot, and the log
 * after it up to the first missing or corrupt entry. Later entries are never applied, because their results
 * depend on that entry.
 */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';

import type { ProgressListener, ProgressStep } from '../../base/progress-step.ts';
import type { StateMachine } from '../../kv/index.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import { genesisMembership } from '../../server/cluster/members/genesis-members.ts';
import type { StateOptions } from '../../server/maintenance/snapshots/chunks.ts';
import { applyEntry, restoreState } from '../../server/maintenance/snapshots/restore.ts';
import { type EarlierLog, nameRules } from '../../storage/contract/earlier-formats.ts';
import { unsupportedFormatError } from '../../storage/contract/errors.ts';
import { chainStart } from '../../storage/contract/hash-chain.ts';
import { filterLostDirectories, findClusterEvidence } from '../../storage/directory/directory-inspection.ts';
import {
  type IdentityRecord,
  type KeyValueEngine,
  SNAPSHOT_CHUNK_BYTES,
  type SnapshotMetadata,
} from '../../storage/index.ts';
import { readState } from '../../storage/log/log-records.ts';
import { STATE_VERSION, type StateRecord } from '../../storage/log/state-record.ts';
import { decodeWatermarkFile, WATERMARK_FILE } from '../../storage/log/watermark-slots.ts';
import { walkLog } from '../../storage/offline/log-walk.ts';
import type { OfflineDirectory } from '../../storage/offline/offline-directory.ts';
import { SnapshotFiles } from '../../storage/snapshots/snapshot-files.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';
import {
  dataLossError,
  EMPTY_MEMBERSHIP,
  nullIfDataLoss,
  readEarlierLog,
  readIdentity,
} from './offline-directory.ts';
import { conflictsWithLog, replayStep } from './replay.ts';
import { applyNewerStoredRules } from './stored-rules.ts';

/** Stands for the id of a cluster whose identity file and snapshots are lost. */
export const UNKNOWN_CLUSTER_ID = '0'.repeat(32);
const IDENTITY_LOST =
  'the identity file is missing or corrupt, so the log was replayed without verifying its origin, and without any rules from init --access';

export interface SalvagedState {
  /** Null if the identity file is lost. */
  readonly nodeId: string | null;
  readonly machine: StateMachine;
  /**
   * The index from which the node's history differs from its cluster's; null unless it has stopped for that
   * reason.
   */
  readonly forkedAt: LogIndex | null;
  readonly origin: Pick<SnapshotMetadata, 'clusterId' | 'last' | 'term' | 'membership'> & {
    /** When the node last wrote its log, by the time of a file; undefined if that file is lost. */
    readonly stateAtMs: number | undefined;
    /** The clusters that this one has replaced by a recovery. */
    readonly originalClusters: readonly string[];
  };
  /**
   * The commit index that the node last stored on disk; the true one may be higher. The leader may have
   * committed later entries and acknowledged them to clients. So `machine` has the whole log applied, even
   * beyond this index.
   */
  readonly committedIndex: LogIndex;
  /** Describes each corrupt file, whether or not it has caused a loss. */
  readonly ignoredCorruption: readonly string[];
  /**
   * The reasons why `machine` may lack acknowledged writes. If there are any, using it requires the
   * operator's consent. The watermark lags a few writes behind the log, so a clean truncation of only those
   * writes is undetectable.
   */
  readonly losses: readonly string[];
}

/** A state, and the position and membership of the last entry that it contains. */
interface Prefix extends Pick<SnapshotMetadata, 'clusterId' | 'last' | 'membership'> {
  readonly machine: StateMachine;
}

/**
 * Rebuilds as much state as possible. Rejects with CORRUPT if the state or the access rules cannot be
 * trusted, with REPAIRING or DATA_DIR_UNUSABLE if the node has not joined a cluster, and with
 * FORMAT_UNSUPPORTED. An I/O error rejects too and never shortens the result, because the data may be intact.
 */
export async function salvageState(
  directory: OfflineDirectory,
  options: StateOptions,
  interrupt: AbortSignal,
  onStep: (step: ProgressStep) => void = () => {},
): Promise<SalvagedState> {
  const identity = await readIdentity(directory).catch(nullIfDataLoss);
  if (identity !== null && identity.distrusted !== null) {
    throw new QuorateError(
      'CORRUPT',
      `the state of ${identity.nodeId} is inconsistent: ${identity.distrusted}`,
    );
  }
  if (identity?.genesis === null && identity.replaces !== null) throw dataLossError(identity);
  const ignoredCorruption = (await directory.findLogCorruption()).map(
    ({ file, offset, what }) => `${file}, at byte ${offset}: ${what}`,
  );
  const genesis = identity?.genesis ?? null;
  const progress: ProgressListener = (line, step) => {
    interrupt.throwIfAborted();
    options.progress?.(line, step);
  };
  const { snapshot, readError } = await loadSnapshot(directory, { ...options, genesis, progress }, (text) =>
    ignoredCorruption.push(text),
  );
  try {
    const { prefix, state, losses } = await salvageLog(directory, identity, snapshot, interrupt, onStep);
    const { machine, ...origin } = prefix;
    if (origin.last.index === 0) losses.push(await describeEmptyResult(directory, losses));
    // An unreadable snapshot may hold the missing writes.
    if (readError !== null && losses.length > 0) throw readError;
    if (genesis === null && snapshot.last.index < origin.last.index) losses.push(IDENTITY_LOST);
    const access = await applyNewerStoredRules(directory.path, machine, { isComplete: losses.length === 0 });
    const written = await stat(join(directory.path, WATERMARK_FILE)).catch(() => null);
    const stateAtMs = written === null ? undefined : Math.ceil(written.mtimeMs);
    return {
      nodeId: identity?.nodeId ?? null,
      machine,
      forkedAt: identity?.forked?.index ?? null,
      origin: {
        ...origin,
        term: Math.max(origin.last.term, state?.hardState.term ?? 0),
        stateAtMs,
        originalClusters: genesis?.recoveryOrigin?.originalClusters ?? [],
      },
      committedIndex: Math.max(snapshot.last.index, state?.commitHint ?? 0),
      ignoredCorruption,
      losses: [...losses, ...access],
    };
  } catch (error) {
    snapshot.machine.close();
    throw error;
  }
}

/**
 * Loads the newest intact snapshot, even if the log does not continue from it; the initial state if there is
 * none.
 */
async function loadSnapshot(
  directory: OfflineDirectory,
  options: StateOptions & { readonly genesis: Genesis | null },
  warn: (message: string) => void,
): Promise<{ readonly snapshot: Prefix; readonly readError: QuorateError | null }> {
  const { genesis } = options;
  const snapshots = new SnapshotFiles({
    directory,
    hadSnapshots: true,
    clusterId: () => genesis?.clusterId ?? null,
    chunkBytes: SNAPSHOT_CHUNK_BYTES,
    warn,
  });
  await snapshots.load(true);
  const restored = await restoreState(snapshots, 0, options, warn);
  const { clusterId, membership } = snapshots.manifests[0] ?? {
    clusterId: genesis?.clusterId ?? UNKNOWN_CLUSTER_ID,
    membership: genesis === null ? EMPTY_MEMBERSHIP : genesisMembership(genesis).membership,
  };
  return { snapshot: { ...restored, clusterId, membership }, readError: snapshots.readError };
}

/**
 * Applies the log to the snapshot, and compares the result with the records of how far the log was durable.
 */
async function salvageLog(
  directory: OfflineDirectory,
  identity: IdentityRecord | null,
  snapshot: Prefix,
  interrupt: AbortSignal,
  onStep: (step: ProgressStep) => void,
): Promise<{ readonly prefix: Prefix; readonly state: StateRecord | null; readonly losses: string[] }> {
  const engine = await directory.openCorruptLog();
  const found = await readState(engine);
  if (found.kind === 'unsupported') {
    throw unsupportedFormatError('the hard state record', found.version, STATE_VERSION);
  }
  const state = found.kind === 'valid' ? found.state : null;
  if (
    state !== null &&
    identity !== null &&
    Buffer.compare(state.origin, chainStart(identity.incarnation).hash) !== 0
  ) {
    return { prefix: snapshot, state: null, losses: ['the log belongs to another directory'] };
  }

  const file = await directory.files.read(WATERMARK_FILE);
  const watermark = file === null ? null : decodeWatermarkFile(file).newest;
  const losses: string[] = [];
  if (watermark === null) {
    losses.push('the watermark file is missing or corrupt, so the end of the log is unknown');
  } else if ((state?.writes ?? 0) < watermark.writes) {
    losses.push('the end of the log is missing');
  }
  if ((await directory.findLogCorruption()).some((corruption) => corruption.file.endsWith('.log'))) {
    losses.push('the write-ahead log, which holds the newest writes, may be incomplete');
  }

  // A snapshot from a peer supersedes a conflicting log, whose later entries were never committed.
  const isSuperseded = await conflictsWithLog(snapshot.last, engine);
  const earlierLog = await readEarlierLog(directory, identity);
  const endIndex = isSuperseded
    ? (state?.commitHint ?? 0)
    : Math.max(state?.end.index ?? 0, watermark?.end.index ?? 0);
  const onApplied = (index: LogIndex): void => onStep(replayStep(snapshot.last.index, index, endIndex));
  const prefix = isSuperseded
    ? snapshot
    : await applyIntactEntries(engine, earlierLog, snapshot, interrupt, onApplied);
  if (prefix.last.index < endIndex) {
    losses.push(
      `log entries ${prefix.last.index + 1} to ${endIndex}, and any later ones, cannot be recovered; each may hold many writes`,
    );
  }
  return { prefix, state, losses };
}

async function applyIntactEntries(
  engine: KeyValueEngine,
  earlierLog: EarlierLog | undefined,
  from: Prefix,
  interrupt: AbortSignal,
  onApplied: (index: LogIndex) => void,
): Promise<Prefix> {
  let { last, membership } = from;
  for await (const item of walkLog(engine, last.index + 1)) {
    interrupt.throwIfAborted();
    if (item.kind === 'corruption') break;
    const { entry } = item;
    if (entry.index !== last.index + 1 || entry.term < last.term) break;
    applyEntry(from.machine, nameRules(entry, earlierLog));
    onApplied(entry.index);
    last = { index: entry.index, term: entry.term };
    if (entry.kind === 'membership') membership = entry.membership;
  }
  return { ...from, last, membership };
}

/**
 * Describes the loss of all data. Rejects with DATA_DIR_UNUSABLE if nothing indicates that there ever was
 * any.
 */
async function describeEmptyResult(directory: OfflineDirectory, losses: readonly string[]): Promise<string> {
  const { path } = directory;
  const names = (await directory.list()) ?? [];
  if (losses.length === 0 && findClusterEvidence(names) === undefined) {
    throw new QuorateError('DATA_DIR_UNUSABLE', `${path} has no data: its node has not joined a cluster yet`);
  }
  const older = filterLostDirectories(names).at(-1);
  const alternative =
    older === undefined ? '' : `; quorate snapshot save --data can read the older data in ${path}/${older}`;
  return `no data can be recovered, so the store is empty${alternative}`;
}
