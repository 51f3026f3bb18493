/**
 * Turns the state of a backup into the first state of a new cluster, and writes it to that cluster's data
 * directories. The caller supplies the directories, random bytes and the time of day, so the simulator runs
 * the same code.
 */

import { encodeChanges } from '../../kv/access/change-codec.ts';
import { paginateRules } from '../../kv/access/difference.ts';
import {
  type ExpiredCounts,
  MAX_FIRST_REVISION,
  type NewClusterIdentity,
  type Revision,
  revisionFromTimestamp,
  type StateMachine,
} from '../../kv/index.ts';
import type { MemberRecord, Membership } from '../../raft/contract/membership.ts';
import type { SnapshotManifest, SnapshotStore } from '../../storage/index.ts';
import { type DataDirectory, logIdOf } from '../../storage/index.ts';
import type { PeerEndpoint } from '../../transport/index.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { memberId } from '../../wire/names/member-id.ts';
import { genesisMembership } from '../cluster/members/genesis-members.ts';
import type { BackupManifest } from './backup-file.ts';
import { InitialSnapshot, type InitialSnapshotOptions, type NewClusterFacts } from './initial-snapshot.ts';

export interface RestoreOptions extends InitialSnapshotOptions {
  /** The state of the backup. The restore changes it; the caller closes it afterwards. */
  readonly machine: StateMachine;
  /** The manifest of the backup. */
  readonly manifest: Pick<BackupManifest, 'last' | 'membership' | 'stateAtMs'>;
  /** Expiring keys and delayed jobs keep the time that they had left, however old the backup is. */
  readonly preserveTtls?: boolean | undefined;
  /** The highest revision that the old cluster is known to have issued, if that is above the state's. */
  readonly issuedRevision?: Revision;
  readonly clusterName: string;
  /** The peer address of each member, which is stored in the membership. */
  readonly members: readonly PeerEndpoint[];
  /** Milliseconds since 1970. The first revision of the new cluster is derived from it. */
  readonly timeOfDayMs: number;
  /** The new cluster begins at least this many revisions above the backup, whatever the time of day is. */
  readonly bumpRevision?: number | undefined;
  /**
   * The new cluster's snapshot, if it already has the chunks from which `machine` was loaded. The state must
   * not have changed since, apart from its record of the last backup, and needs no values.
   */
  readonly copy?: InitialSnapshot | undefined;
}

export interface RestoredCluster {
  readonly genesis: Genesis;
  /** The manifest of the new cluster's first snapshot. */
  readonly start: SnapshotManifest;
  /** The age of the backup; undefined if it is unknown. */
  readonly ageMs: number | undefined;
  readonly due: ExpiredCounts;
}

/**
 * Fills one open, empty directory for each member. The caller closes the directories, and with them their
 * logs. Rejects with INVALID_ARGUMENT if the time of day or `bumpRevision` gives no usable revision.
 */
export async function restoreIntoDirectories(
  directories: readonly DataDirectory[],
  restore: RestoreOptions,
): Promise<RestoredCluster> {
  const { machine, manifest, clusterName, members, randomBytes } = restore;
  const voters = directories.map(({ identity: { nodeId, incarnation } }) => ({ id: nodeId, incarnation }));
  const clusterId = toHex(randomBytes(16));
  const genesis = { clusterId, clusterName, voters: voters.toSorted((a, b) => (a.id < b.id ? -1 : 1)) };
  const { level } = manifest.membership;
  const membership = {
    ...genesisMembership(genesis).membership,
    roster: rosterOf(members, genesis),
    // The new cluster keeps the backup's feature level (format version). A lower level would admit older
    // versions of Quorate, which may not understand the restored data.
    ...(level === undefined ? {} : { level }),
  };
  const ageMs = computeBackupAge(restore.manifest.stateAtMs, restore.timeOfDayMs);
  const beginning = {
    ageMs,
    preserveTtls: restore.preserveTtls,
    revision: firstRevision(Math.max(machine.revision, restore.issuedRevision ?? 0), restore),
    clusterId,
  };
  const due = machine.beginNewCluster(beginning);
  const stores = directories.map(({ snapshots }) => snapshots);
  const cluster = { clusterId, term: manifest.last.term, membership };
  const writeSnapshot = (): Promise<SnapshotManifest> =>
    restore.copy === undefined
      ? writeInitialSnapshot(stores, cluster, restore)
      : finishCopy(restore.copy, cluster, machine, beginning);
  const start = await writeDirectories(directories, { genesis, membership, machine }, writeSnapshot);
  return { genesis, ageMs, due, start };
}

/**
 * Returns the milliseconds between two Unix times, at least 0; undefined if either is unknown or implausible.
 */
function computeBackupAge(stateAtMs: number | undefined, timeOfDayMs: number): number | undefined {
  // A backup time before 2026, or a current time too large to convert to a revision, indicates a wrong clock.
  // The resulting age would expire every key that has a TTL.
  if (
    stateAtMs === undefined ||
    revisionFromTimestamp(stateAtMs) < 0 ||
    revisionFromTimestamp(timeOfDayMs) > MAX_FIRST_REVISION
  ) {
    return undefined;
  }
  return Math.max(0, Math.floor(timeOfDayMs - stateAtMs));
}

/**
 * Returns the first revision of a cluster that begins from a state at revision `old`. Throws
 * INVALID_ARGUMENT.
 */
export function firstRevision(
  old: Revision,
  { timeOfDayMs, bumpRevision }: Pick<RestoreOptions, 'timeOfDayMs' | 'bumpRevision'>,
): Revision {
  const ofTime = revisionFromTimestamp(timeOfDayMs);
  const isClockPlausible = ofTime > old && ofTime <= MAX_FIRST_REVISION;
  if (bumpRevision !== undefined) {
    const bumped = old + bumpRevision;
    if (bumped <= MAX_FIRST_REVISION) return isClockPlausible ? Math.max(ofTime, bumped) : bumped;
    const message = `--bump-revision must be at most ${MAX_FIRST_REVISION - old} for this snapshot, not ${bumpRevision}`;
    throw invalidArgumentError(message);
  }
  if (isClockPlausible) return ofTime;
  const problem = ofTime > old ? 'too high' : `not above the snapshot's revision ${old}`;
  const message =
    `the system time is ${new Date(timeOfDayMs).toISOString()}, so the new cluster would begin at ` +
    `revision ${ofTime}, which is ${problem}`;
  const hint =
    'correct the system clock. If it is already correct, pass --bump-revision N, where N exceeds the number of revisions ' +
    'issued since the snapshot by the old cluster and all earlier restores';
  throw invalidArgumentError(message, hint);
}

function toHex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

/**
 * Writes the genesis record (cluster id and first voters), the snapshot and an empty log to each directory.
 * Each log is opened twice. The first open creates the log. The second open finds the snapshot and moves the
 * start of the log past the snapshot's last entry.
 */
async function writeDirectories(
  directories: readonly DataDirectory[],
  {
    genesis,
    membership,
    machine,
  }: { readonly genesis: Genesis; readonly membership: Membership; readonly machine: StateMachine },
  writeSnapshot: () => Promise<SnapshotManifest>,
): Promise<SnapshotManifest> {
  for (const directory of directories) {
    await directory.saveGenesis(genesis);
    await (await directory.openLog(membership)).close();
  }
  const start = await writeSnapshot();
  const { last, term } = start;
  const { rules, revision, isInitial } = machine.access;
  const pages = Array.from(paginateRules(rules), encodeChanges);
  for (const directory of directories) {
    if (!isInitial) await directory.saveAccess({ logId: logIdOf(directory.identity), term, revision, pages });
    const { baseIndex } = await directory.openLog(membership);
    if (baseIndex !== last.index) {
      throw new Error(`the restored log has base index ${baseIndex}; expected ${last.index}`);
    }
    await directory.saveMembership({ index: last.index, membership });
  }
  return start;
}

/** Writes the state with which a new cluster begins to each of the stores, and returns the manifest. */
export async function writeInitialSnapshot(
  stores: readonly SnapshotStore[],
  cluster: NewClusterFacts,
  { machine, ...options }: InitialSnapshotOptions & Pick<RestoreOptions, 'machine'>,
): Promise<SnapshotManifest> {
  await using snapshot = new InitialSnapshot(stores, machine.appliedIndex, options);
  const capture = machine.capture('as stored');
  await snapshot.appendRows(capture.pages());
  return await snapshot.finish(cluster, capture);
}

/** Completes the copy of a backup with the rows that repeat what the restore has changed in `machine`. */
async function finishCopy(
  copy: InitialSnapshot,
  cluster: NewClusterFacts,
  machine: StateMachine,
  beginning: NewClusterIdentity,
): Promise<SnapshotManifest> {
  await copy.appendRows([machine.eventLog.backup, [{ type: 'newCluster', ...beginning }]]);
  return await copy.finish(cluster, machine.capture());
}

function rosterOf(members: readonly PeerEndpoint[], { voters }: Genesis): readonly MemberRecord[] {
  const addresses = new Map(members.map(({ id, address }) => [id, formatEndpoint(address)]));
  return voters.map(({ id, incarnation }) => ({
    id: memberId(id, incarnation),
    address: addresses.get(id) ?? '',
  }));
}
