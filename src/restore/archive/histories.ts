/**
 * Makes the operator choose if a directory has several histories: each may have writes that the others lack.
 */
import path from 'node:path';

import { invalidArgumentError, type QuorateError } from '../../wire/errors.ts';
import { findRecoveredCluster } from '../../wire/names/lineage.ts';
import { type ArchiveCatalog, type ArchiveRange, findRanges, lineagesOf } from './catalog.ts';

/**
 * Returns the files of the cluster `chosen`, or all. Throws INVALID_ARGUMENT unless they are of one history.
 */
export function chooseHistory(
  dir: string,
  whole: ArchiveCatalog,
  chosen: string | undefined,
): ArchiveCatalog {
  const ids = lineagesOf(whole).map(({ clusterId }) => clusterId);
  if (ids.length === 0) return whole;
  if (chosen === undefined ? ids.length > 1 : !ids.includes(chosen)) {
    const what =
      chosen === undefined ? `the histories of ${ids.length} clusters` : `no snapshot of cluster ${chosen}`;
    throw choiceError(`${dir} has ${what}`, describeClusters(whole));
  }
  const catalog = chosen === undefined ? whole : filesOfCluster(whole, chosen);
  const ranges = findRanges(catalog);
  const ends = ranges.filter((range, place) => {
    const next = ranges[place + 1];
    return next === undefined || !canFollowRange(next, range);
  });
  if (ends.length === 1) return catalog;
  throw choiceError(
    `${dir} has ${ends.length} divergent histories, because the cluster was restarted from outdated data`,
    ends.map(
      ({ first, snapshots, lastRevision }) =>
        `${path.join(dir, (snapshots.at(-1) ?? first).name)} --revision ${lastRevision} instead of the directory`,
    ),
  );
}

/** Two ranges of one history share a revision if nothing was written in the gap between them. */
export function canFollowRange({ first }: ArchiveRange, before: ArchiveRange | undefined): boolean {
  if (before === undefined) return true;
  const { clusterId, index } = before.last;
  return (
    clusterId === first.last.clusterId && index <= first.last.index && before.lastRevision <= first.revision
  );
}

function filesOfCluster({ snapshots, logs, corruption }: ArchiveCatalog, clusterId: string): ArchiveCatalog {
  const others = new Set(
    [...snapshots, ...logs].flatMap(({ name, last }) => (last.clusterId === clusterId ? [] : name)),
  );
  const isOwn = ({ name }: { readonly name: string }): boolean => !others.has(name);
  return {
    snapshots: snapshots.filter(isOwn),
    logs: logs.filter(isOwn),
    corruption: corruption.filter(isOwn),
  };
}

function describeClusters(catalog: ArchiveCatalog): readonly string[] {
  const lineages = lineagesOf(catalog);
  const newest = new Map(findRanges(catalog).map((range) => [range.last.clusterId, range]));
  return [...newest].map(([clusterId, { lastRevision, times }]) => {
    const until = times === null ? '' : ` at ${new Date(times.toMs).toISOString()}`;
    const fate = findRecoveredCluster(lineages, clusterId) === undefined ? '' : ', superseded by a recovery';
    return `--history ${clusterId} (up to revision ${lastRevision}${until}${fate})`;
  });
}

function choiceError(message: string, choices: readonly string[]): QuorateError {
  return invalidArgumentError(message, `choose ${choices.join(', or ')}`);
}
