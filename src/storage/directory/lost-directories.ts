/**
 * Decides whether a node may delete a data directory that it has given up (`lost/`, `lost.2/`, …). It needs
 * proof that its cluster has every acknowledged write of that directory. The proof follows from the
 * directory's identity file and the node's own, so it is found anew after every crash and every further
 * recovery:
 *
 *   the directory belongs to                       it is deleted
 *   no cluster                                  when the node is a member
 *   the node's cluster, and has not forked      when the node has joined again: a majority has committed that
 *   an original cluster that handed on its whole log  when the node has fetched the data: a recovered cluster begins on one disk
 *   anything else, or it cannot be read         only by a person
 */
import type { LogIndex } from '../../raft/contract/types.ts';
import type { Genesis, InheritedLog, LogTail } from '../../wire/messages/peer-protocol.ts';
import type { DirectoryHandle } from '../contract/interfaces.ts';
import { filterLostDirectories, LOST_DIRECTORY } from './directory-inspection.ts';
import { decodeIdentity, IDENTITY_FILE, type IdentityRecord } from './identity.ts';

export interface LostDirectory {
  readonly name: string;
  /** The identity file in the directory; null if it is missing or corrupt. */
  readonly former: IdentityRecord | null;
}

/** A directory that may have acknowledged writes that the node's cluster lacks. */
export interface RetainedDirectory {
  readonly path: string;
  /** The cluster whose data it has; null if that is unknown. */
  readonly clusterId: string | null;
  /** The first index of its log that the cluster lacks; null if the node cannot tell. */
  readonly fromIndex: LogIndex | null;
}

export type LostDirectoryStatus =
  | { readonly kind: 'awaits join' | 'superseded' | 'taken over' }
  | { readonly kind: 'kept'; readonly fromIndex: LogIndex | null };

const CANNOT_TELL: LostDirectoryStatus = { kind: 'kept', fromIndex: null };

export function classifyLostDirectory({ former }: LostDirectory, own: IdentityRecord): LostDirectoryStatus {
  if (former === null) return CANNOT_TELL;
  const { genesis, forked, retired } = former;
  if (genesis === null) return { kind: own.genesis === null ? 'awaits join' : 'superseded' };
  if (genesis.clusterId === (own.genesis ?? own.replaces)?.clusterId) {
    if (forked !== null) return { kind: 'kept', fromIndex: forked.index };
    // A retired node has no links, on which it would have noticed older copies or a fork.
    if (retired?.kind === 'survivor' && retired.isLogCovered !== true) return CANNOT_TELL;
    if (own.genesis === null) return { kind: 'awaits join' };
    // An older copy that was put back beside the directory has not joined after it.
    return own.memberSince > former.memberSince ? { kind: 'superseded' } : CANNOT_TELL;
  }
  const taken = inheritedLogFrom(genesis.clusterId, own.genesis ?? own.replaces?.recoveredCluster);
  const log = retired?.kind === 'superseded' ? retired.log : null;
  if (taken === null || log === null) return CANNOT_TELL;
  const shared = lastSharedIndex(log, taken);
  // Every log of a recovered cluster begins with its first snapshot, which ends one entry behind what was
  // taken over.
  const firstIndex = (genesis.recoveryOrigin?.lastIndex ?? -1) + 1;
  if (log.lastIndex <= (shared ?? firstIndex)) return { kind: 'taken over' };
  return { kind: 'kept', fromIndex: shared === null ? null : shared + 1 };
}

/**
 * Returns what `recoveredCluster` has of the cluster `clusterId`; null if that is none of its original
 * clusters.
 */
export function inheritedLogFrom(
  clusterId: string,
  recoveredCluster: Genesis | undefined,
): InheritedLog | null {
  const recoveryOrigin = recoveredCluster?.recoveryOrigin;
  if (recoveryOrigin === undefined) return null;
  return (
    [recoveryOrigin, ...recoveryOrigin.earlier][recoveryOrigin.originalClusters.indexOf(clusterId)] ?? null
  );
}

/**
 * Returns the last index up to which two logs of one cluster are known to be equal (Log Matching, Raft §5.3);
 * null if they list no common leader. The term id must match too, because older copies of data can repeat a
 * term.
 */
export function lastSharedIndex(one: LogTail, other: LogTail): LogIndex | null {
  const common = one.terms.findLast(
    ({ term, id }) => id !== 0 && other.terms.some((run) => run.term === term && run.id === id),
  );
  if (common === undefined) return null;
  const endIn = ({ terms, lastIndex }: LogTail): LogIndex =>
    (terms.find(({ term }) => term > common.term)?.from ?? lastIndex + 1) - 1;
  return Math.min(endIn(one), endIn(other));
}

/** Reads the lost directories among the `names` of a data directory, the oldest first. */
export async function readLostDirectories(
  handle: DirectoryHandle,
  names: readonly string[] | null,
): Promise<readonly LostDirectory[]> {
  const dirs: LostDirectory[] = [];
  for (const name of filterLostDirectories(names ?? [])) {
    // Old data that cannot be read must not stop the node. The directory is then kept and reported.
    dirs.push({ name, former: await readFormerIdentity(handle, name).catch(() => null) });
  }
  return dirs;
}

async function readFormerIdentity(
  { files, path }: DirectoryHandle,
  name: string,
): Promise<IdentityRecord | null> {
  // A node that was started in the directory has moved the data one level down, and left the identity of an
  // empty one.
  if ((await files.read(`${name}/${LOST_DIRECTORY}/${IDENTITY_FILE}`)) !== null) return null;
  const record = await files.read(`${name}/${IDENTITY_FILE}`);
  return record === null ? null : decodeIdentity(record, path);
}
