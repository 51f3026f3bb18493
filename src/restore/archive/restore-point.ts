/**
 * Rebuilds the state at a revision or a time: loads the newest snapshot before it, and replays the archived
 * log.
 */
import type { Revision, StateMachine } from '../../kv/index.ts';
import type { Entry } from '../../raft/contract/entry.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import type { StateOptions } from '../../server/maintenance/snapshots/chunks.ts';
import { applyEntry } from '../../server/maintenance/snapshots/restore.ts';
import type { LogPage } from '../../server/recovery/log-page.ts';
import { assertFeatureLevel } from '../../storage/index.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { decodeEnvelope } from '../../wire/log/envelope.ts';
import { FEATURE_LEVELS, type VersionRange } from '../../wire/versions.ts';
import { decodeBackup, type LoadedBackup } from '../backups/new-cluster.ts';
import type { ArchiveDirectory } from './archive-directory.ts';
import {
  type ArchiveCatalog,
  type ArchiveRange,
  type CatalogOptions,
  corruptFile,
  corruptionError,
  findRanges,
  type LogFileInfo,
  readCatalog,
} from './catalog.ts';
import { canFollowRange, chooseHistory } from './histories.ts';
import { type ArchiveCheckpoint, pageCheckpoint, readLogFile } from './log-file.ts';

export type RestoreTarget =
  /** The state right after the write that made this revision. */
  | { readonly type: 'revision'; readonly revision: Revision }
  /** The state that the job had last received by this time, in milliseconds since 1970. */
  | { readonly type: 'time'; readonly timeMs: number }
  /** Everything that the archive has. */
  | { readonly type: 'end' };

export interface RestorePointOptions extends Omit<CatalogOptions, 'check'> {
  readonly target: RestoreTarget;
  /** The id of the cluster to restore, if the directory has several. */
  readonly history?: string | undefined;
  readonly state: StateOptions;
  /** The feature levels whose entries may be replayed. @default those of this version */
  readonly levels?: VersionRange;
  /** Is told of corruption that the restore could avoid. */
  readonly warn: (message: string) => void;
}

export interface RestorePoint extends LoadedBackup {
  readonly clusterId: string;
  /** The name of the snapshot that was loaded. */
  readonly snapshot: string;
  /** When the job received this state; null for a target that is a revision, or without a log. */
  readonly receivedAtMs: number | null;
}

interface RestorePlan {
  readonly range: ArchiveRange;
  /** The replay ends at this entry or this revision, whichever comes first. */
  readonly lastIndex: LogIndex;
  readonly lastRevision: Revision;
  /** The revision that the replay must at least reach. */
  readonly minRevision: Revision;
  readonly receivedAtMs: number | null;
}

/**
 * Rejects with INVALID_ARGUMENT if the archive does not have the target, and with CORRUPT if corruption is in
 * the way.
 */
export async function loadRestorePoint(
  dir: ArchiveDirectory,
  options: RestorePointOptions,
): Promise<RestorePoint> {
  try {
    return await loadFromCatalog(dir, await readCatalog(dir, { ...options, check: 'summaries' }), options);
  } catch (error) {
    if (!QuorateError.is(error) || error.code !== 'CORRUPT') throw error;
    // Another snapshot may lead around the corruption. If not, the error can say what is still restorable.
    const catalog = await readCatalog(dir, { ...options, check: 'every byte' });
    const point = await loadFromCatalog(dir, catalog, options);
    options.warn(`${error.message}; the restore is not affected`);
    return point;
  }
}

async function loadFromCatalog(
  dir: ArchiveDirectory,
  whole: ArchiveCatalog,
  options: RestorePointOptions,
): Promise<RestorePoint> {
  // A revision is itself a choice, unless several histories have it.
  const isChosen = options.history === undefined && options.target.type === 'revision';
  const catalog = isChosen ? whole : chooseHistory(dir.path, whole, options.history);
  const ranges = findRanges(catalog);
  const plan = await planRestore(dir, catalog, ranges, options.target);
  if (plan === null) throw unreachableTargetError(dir, catalog, ranges, options.target);
  const { range, lastIndex, lastRevision, receivedAtMs } = plan;
  const base =
    range.snapshots.findLast(({ last, revision }) => last.index <= lastIndex && revision <= lastRevision) ??
    range.first;
  await using backup = await dir.openSnapshot(base.name);
  const { machine, manifest } = await decodeBackup(backup, options.state, options.interrupt);
  let { last, membership } = manifest;
  let lastPage: LogPage | undefined;
  try {
    await replay(dir, plan, machine, (entry, page) => {
      lastPage = page;
      const step = {
        label: 'replaying the log',
        unit: 'revisions',
        done: machine.revision - base.revision,
        total: plan.minRevision - base.revision,
      };
      options.state.progress?.(`${step.label}, revision ${machine.revision} of ${plan.minRevision}`, step);
      options.interrupt?.throwIfAborted();
      last = { index: entry.index, term: entry.term };
      if (entry.kind !== 'membership') return;
      ({ membership } = entry);
      assertFeatureLevel(membership, options.levels ?? FEATURE_LEVELS, dir.path);
    });
  } catch (error) {
    machine.close();
    throw error;
  }
  const changedAtMs =
    lastPage === undefined ? manifest.stateAtMs : timeInPage(lastPage, machine.clusterTimeMs);
  const stateAtMs = receivedAtMs === null ? changedAtMs : Math.max(receivedAtMs, changedAtMs ?? 0);
  return {
    machine,
    manifest: { ...manifest, last, membership, stateAtMs },
    issuedRevision: Math.max(...findRanges(whole).map((each) => each.lastRevision)),
    clusterId: manifest.clusterId,
    snapshot: base.name,
    receivedAtMs,
  };
}

/**
 * Returns the latest time of day at which the cluster can have had this cluster time. A page can span hours.
 */
function timeInPage({ entries, receivedAtMs }: LogPage, clusterTimeMs: number): number {
  const last = entries.findLast((entry) => entry.kind === 'command');
  return (
    receivedAtMs -
    (last === undefined ? 0 : Math.max(0, decodeEnvelope(last.data).clusterTimeMs - clusterTimeMs))
  );
}

async function replay(
  dir: ArchiveDirectory,
  { range, lastIndex, lastRevision, minRevision }: RestorePlan,
  machine: StateMachine,
  onEntry: (entry: Entry, page: LogPage) => void,
): Promise<void> {
  const isDone = (): boolean => machine.appliedIndex >= lastIndex || machine.revision >= lastRevision;
  machine.stopAtRevision(lastRevision);
  for (const file of range.logs) {
    if (isDone()) break;
    if (file.last.index <= machine.appliedIndex) continue;
    const { pages, corruption } = await readPages(dir, file);
    for (const [entry, page] of pages.flatMap((each) => each.entries.map((one) => [one, each] as const))) {
      if (isDone() || entry.index !== machine.appliedIndex + 1) continue;
      onEntry(entry, page);
      applyEntry(machine, entry);
    }
    if (!isDone() && machine.appliedIndex < file.last.index) throw corruption;
  }
  if (machine.revision >= minRevision) return;
  const message = `the log in ${dir.path} replays to revision ${machine.revision}; expected at least ${minRevision}`;
  throw errorWithHint('CORRUPT', message, 'restore an earlier revision, or a snapshot file');
}

/** Returns the intact pages of a file, and the error for a caller that needs more than those. */
async function readPages(
  dir: ArchiveDirectory,
  { name }: LogFileInfo,
): Promise<{ readonly pages: readonly LogPage[]; readonly corruption: QuorateError }> {
  const content = await readLogFile(dir, name);
  const corruption = corruptFile(name, content?.corruption ?? 'changed during the restore').error;
  return { pages: content?.pages ?? [], corruption };
}

/** Returns null if no range has the target. */
async function planRestore(
  dir: ArchiveDirectory,
  catalog: ArchiveCatalog,
  ranges: readonly ArchiveRange[],
  target: RestoreTarget,
): Promise<RestorePlan | null> {
  const lastRevision = Number.POSITIVE_INFINITY;
  switch (target.type) {
    case 'revision': {
      const { revision } = target;
      const range = onlyHistory(
        ranges.filter((each) => each.first.revision <= revision && revision <= each.lastRevision),
      );
      if (range === undefined) return null;
      return {
        range,
        lastIndex: range.last.index,
        lastRevision: revision,
        minRevision: revision,
        receivedAtMs: null,
      };
    }
    case 'time': {
      const { timeMs } = target;
      const range = onlyHistory(
        ranges.filter(({ times }) => times !== null && times.fromMs <= timeMs && timeMs <= times.toMs),
      );
      const mark = range === undefined ? null : await findMark(dir, range, timeMs);
      if (range === undefined || mark === null) return null;
      return {
        range,
        lastIndex: mark.index,
        lastRevision,
        minRevision: mark.revision,
        receivedAtMs: mark.timeMs,
      };
    }
    case 'end': {
      const range = rangeWithEnd(catalog, ranges);
      if (range === null) return null;
      const receivedAtMs = range.times?.toMs ?? null;
      return {
        range,
        lastIndex: range.last.index,
        lastRevision,
        minRevision: range.lastRevision,
        receivedAtMs,
      };
    }
  }
}

/** Returns the newest of the ranges that have a target. Throws if they may have different records there. */
function onlyHistory(ranges: readonly ArchiveRange[]): ArchiveRange | undefined {
  if (ranges.every((range, place) => canFollowRange(range, ranges[place - 1]))) return ranges.at(-1);
  const hint = `specify the first snapshot of one history instead of the directory: ${describeRanges(ranges)}`;
  throw invalidArgumentError('the restore target matches multiple clusters or histories', hint);
}

/**
 * Returns the last mark before the first one that is later than `timeMs`. So a clock that was set back adds
 * no write.
 */
async function findMark(
  dir: ArchiveDirectory,
  range: ArchiveRange,
  timeMs: number,
): Promise<ArchiveCheckpoint | null> {
  const isLater = (mark: ArchiveCheckpoint): boolean => mark.timeMs > timeMs;
  let found: ArchiveCheckpoint | undefined;
  for (const file of range.logs) {
    if (!file.marks.some(isLater)) {
      found = file.marks.at(-1) ?? found;
      continue;
    }
    const { pages, corruption } = await readPages(dir, file);
    const marks = pages.flatMap((page) => pageCheckpoint(page) ?? []);
    if (!marks.some(isLater)) throw corruption;
    found = marks[marks.findIndex(isLater) - 1] ?? found;
    break;
  }
  return found !== undefined && found.index >= range.first.last.index ? found : null;
}

/** Returns the range of the newest snapshot; null if a file may have later writes than that range. */
function rangeWithEnd(
  { snapshots, logs, corruption }: ArchiveCatalog,
  ranges: readonly ArchiveRange[],
): ArchiveRange | null {
  const newest = snapshots.at(-1);
  const range = ranges.find((each) => newest !== undefined && each.snapshots.includes(newest));
  if (newest === undefined || range === undefined) return null;
  const { clusterId, index } = range.last;
  const isBeyond = ({ name, last }: LogFileInfo): boolean =>
    name > newest.name && (last.clusterId !== clusterId || last.index > index);
  const lastFile = range.logs.at(-1)?.name ?? newest.name;
  return logs.some(isBeyond) || corruption.some(({ name }) => name >= lastFile) ? null : range;
}

function unreachableTargetError(
  dir: ArchiveDirectory,
  { corruption }: ArchiveCatalog,
  ranges: readonly ArchiveRange[],
  target: RestoreTarget,
): QuorateError {
  const hint =
    ranges.length === 0
      ? 'specify a directory written by quorate snapshot save --every, or a snapshot file'
      : `use --revision or --time to restore ${describeRanges(ranges)}`;
  const message = `${dir.path} ${ranges.length === 0 ? 'has no snapshot' : `does not contain ${describeTarget(target)}`}`;
  const corrupt = corruptionError(corruption, hint);
  if (corrupt === null) return invalidArgumentError(message, hint);
  return new QuorateError(corrupt.code, `${message}: ${corrupt.message}`, corrupt);
}

function describeTarget(target: RestoreTarget): string {
  switch (target.type) {
    case 'revision':
      return `revision ${target.revision}`;
    case 'time':
      return `the time ${new Date(target.timeMs).toISOString()}`;
    case 'end':
      return 'a contiguous log up to its newest file';
  }
}

const MAX_DESCRIBED = 5;

function describeRanges(ranges: readonly ArchiveRange[]): string {
  const described = ranges.slice(-MAX_DESCRIBED).map(({ first, lastRevision, times }) => {
    const period = times === null ? [] : [times.fromMs, times.toMs].map((ms) => new Date(ms).toISOString());
    const details = [...(times === null ? [] : [period.join(' to ')]), first.name];
    return `revisions ${first.revision} to ${lastRevision} (${details.join(', ')})`;
  });
  if (ranges.length > MAX_DESCRIBED) described.push('earlier ranges listed by quorate snapshot verify');
  return described.join(', and ');
}
