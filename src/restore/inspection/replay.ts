/**
 * Rebuilds the state of a node from its data directory alone: from the newest complete snapshot and the log
 * after it.
 */
import { tmpdir } from 'node:os';

import type { ProgressStep } from '../../base/progress-step.ts';
import type { StateMachine } from '../../kv/index.ts';
import type { LogPosition } from '../../raft/contract/types.ts';
import { applyEntry, restoreState } from '../../server/maintenance/snapshots/restore.ts';
import { type EarlierLog, nameRules } from '../../storage/contract/earlier-formats.ts';
import { type KeyValueEngine, SNAPSHOT_CHUNK_BYTES } from '../../storage/index.ts';
import { readState } from '../../storage/log/log-records.ts';
import type { StateRecord } from '../../storage/log/state-record.ts';
import { walkLog } from '../../storage/offline/log-walk.ts';
import type { OfflineDirectory } from '../../storage/offline/offline-directory.ts';
import { SnapshotFiles } from '../../storage/snapshots/snapshot-files.ts';
import { readEarlierLog, readIdentity } from './offline-directory.ts';
import { offlineStateOptions } from './offline-state.ts';

const LOG_END = Number.MAX_SAFE_INTEGER;

export interface ReplayOptions {
  /** Snapshots and entries after this index are ignored. */
  readonly through?: number;
  readonly onStep?: (step: ProgressStep) => void;
}

export interface ReplayResult {
  readonly machine: StateMachine;
  /** The last index of the snapshot; 0 if there was none. */
  readonly snapshotIndex: number;
  /** The last index that the node knew to be committed. The cluster may have committed later entries too. */
  readonly committedIndex: number;
  readonly lastIndex: number;
  /** Describes each corrupt part that was skipped or that ended the replay early. */
  readonly corruption: readonly string[];
}

/**
 * Loads the newest snapshot and applies the log up to the known commit index, or to its end if
 * `includeUncommitted` is true. Rejects with REPAIRING if there is no usable snapshot and the log does not
 * begin at the first entry.
 */
export async function replayDirectory(
  directory: OfflineDirectory,
  includeUncommitted: boolean,
  { through = LOG_END, onStep }: ReplayOptions = {},
): Promise<ReplayResult> {
  const corruption: string[] = [];
  const warn = (message: string): void => void corruption.push(message);
  const engine = await directory.openCorruptLog();
  const state = await readStateRecord(engine);
  if (state === null) warn('the hard state is missing, so the commit index is unknown');
  const snapshots = new SnapshotFiles({
    directory,
    hadSnapshots: true,
    clusterId: () => null,
    chunkBytes: SNAPSHOT_CHUNK_BYTES,
    warn,
  });
  await snapshots.load(true);
  for (const each of snapshots.manifests) if (each.last.index > through) snapshots.markCorrupt(each);
  // The keys can be rebuilt without the identity file; only the rules of `init --access` are then missing.
  const identity = await readIdentity(directory).catch(() => null);
  const { machine, last } = await restoreState(
    snapshots,
    state?.base.index ?? 0,
    {
      ...offlineStateOptions(tmpdir()),
      genesis: identity?.genesis ?? null,
      progress: (_line, step) => onStep?.(step),
    },
    warn,
  );
  // If the snapshot conflicts with the log, the node had fetched the snapshot from a peer to replace that
  // log. Ignore the log then, because the node would delete it at its next start (log-opening.ts).
  if (await conflictsWithLog(last, engine)) {
    return {
      machine,
      snapshotIndex: last.index,
      committedIndex: last.index,
      lastIndex: last.index,
      corruption,
    };
  }
  const committedIndex = Math.max(last.index, state?.commitHint ?? 0);
  const lastIndex = Math.max(last.index, state?.end.index ?? 0);
  const to = Math.min(through, includeUncommitted ? LOG_END : committedIndex);
  const broken = await applyLog(engine, await readEarlierLog(directory, identity), machine, to, () =>
    onStep?.(replayStep(last.index, machine.appliedIndex, Math.min(to, lastIndex))),
  );
  if (broken !== null) warn(broken);
  return { machine, snapshotIndex: last.index, committedIndex, lastIndex, corruption };
}

/**
 * Returns true if the log conflicts with the snapshot: the log's entry at the snapshot's last index has a
 * different term. That entry and all later ones were never committed.
 */
export async function conflictsWithLog({ index, term }: LogPosition, log: KeyValueEngine): Promise<boolean> {
  for await (const piece of walkLog(log, index, index)) {
    if (piece.kind === 'entry') return piece.entry.term !== term;
  }
  return false;
}

/** Describes a replay of the entries after the index `from`, which has reached `applied`. */
export function replayStep(from: number, applied: number, to: number): ProgressStep {
  return { label: 'replaying the log', unit: 'entries', done: applied - from, total: to - from };
}

async function readStateRecord(engine: KeyValueEngine): Promise<StateRecord | null> {
  const found = await readState(engine);
  return found.kind === 'valid' ? found.state : null;
}

/**
 * Applies the log entries up to index `to`. Returns the reason if it had to stop before `to`, otherwise null.
 */
async function applyLog(
  engine: KeyValueEngine,
  earlierLog: EarlierLog | undefined,
  machine: StateMachine,
  to: number,
  onApplied: () => void,
): Promise<string | null> {
  for await (const piece of walkLog(engine, machine.appliedIndex + 1, to)) {
    if (piece.kind === 'corruption') return `index ${piece.index}: ${piece.what}`;
    const { entry } = piece;
    if (entry.index !== machine.appliedIndex + 1) return `index ${machine.appliedIndex + 1} is missing`;
    applyEntry(machine, nameRules(entry, earlierLog));
    onApplied();
  }
  const isShort = to !== LOG_END && machine.appliedIndex < to;
  return isShort ? `the log ends at index ${machine.appliedIndex}` : null;
}
