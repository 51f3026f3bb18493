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
  type Revision,
  revisionFromTimestamp,
  type StateMachine,
} from '../../kv/index.ts';
import type { MemberRecord, Membership } from '../../raft/contract/membership.ts';
import type { SnapshotManifest, SnapshotStore, SnapshotWriter } from '../../storage/index.ts';
import { type DataDirectory, logIdOf, SNAPSHOT_CHUNK_BYTES } from '../../storage/index.ts';
import type { PeerEndpoint } from '../../transport/index.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { memberId } from '../../wire/names/member-id.ts';
import { genesisMembership } from '../cluster/members/genesis-members.ts';
import { encodeChunks } from '../maintenance/snapshots/chunks.ts';
import type { BackupManifest } from './backup-file.ts';

/** The chunks of one write share a sync. */
const CHUNKS_PER_WRITE = 16;

export interface RestoreOptions {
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
  readonly randomBytes: (count: number) => Uint8Array;
  readonly interrupt?: AbortSignal | undefined;
  /** Called after each chunk with a line that says how far the restore has come. */
  readonly progress?: ((line: string) => void) | undefined;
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
  const due = machine.beginNewCluster({
    ageMs,
    preserveTtls: restore.preserveTtls,
    revision: firstRevision(Math.max(machine.revision, restore.issuedRevision ?? 0), restore),
    clusterId,
  });
  return { genesis, ageMs, due, start: await writeDirectories(directories, genesis, membership, restore) };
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
  genesis: Genesis,
  membership: Membership,
  restore: RestoreOptions,
): Promise<SnapshotManifest> {
  for (const directory of directories) {
    await directory.saveGenesis(genesis);
    await (await directory.openLog(membership)).close();
  }
  const stores = directories.map(({ snapshots }) => snapshots);
  const { term } = restore.manifest.last;
  const start = await writeInitialSnapshot(
    stores,
    { clusterId: genesis.clusterId, term, membership },
    restore,
  );
  const { last } = start;
  const { rules, revision, isInitial } = restore.machine.access;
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
  { clusterId, term, membership }: Pick<SnapshotManifest, 'clusterId' | 'term' | 'membership'>,
  {
    machine,
    randomBytes,
    interrupt,
    progress,
  }: Pick<RestoreOptions, 'machine' | 'randomBytes' | 'interrupt' | 'progress'>,
): Promise<SnapshotManifest> {
  const last = { index: machine.appliedIndex, term };
  const name = `${last.index}-${toHex(randomBytes(4))}`;
  const writers = stores.map((store) => store.begin(name));
  const capture = machine.capture('as stored');
  const chunkBytes = stores[0]?.chunkBytes ?? SNAPSHOT_CHUNK_BYTES;
  let writing: Promise<unknown> = Promise.resolve();
  let bytes = 0;
  try {
    for (const batch of encodeChunks(capture.pages(), CHUNKS_PER_WRITE * chunkBytes)) {
      interrupt?.throwIfAborted();
      if (batch === null) continue;
      // The next batch is encoded into the same buffer while this one is written.
      const copy = batch.slice();
      await writing;
      writing = Promise.all(writers.map((writer) => writeChunks(writer, copy)));
      bytes += copy.length;
      progress?.(`writing the new snapshot, ${Math.floor(bytes / 2 ** 20)} MiB`);
    }
  } finally {
    await writing;
  }
  const { clusterTimeMs, revision, compactRevision, digest } = capture;
  const facts = {
    clusterId,
    last,
    term,
    membership,
    membershipIndex: last.index,
    terms: [],
    clusterTimeMs,
    revision,
    compactRevision,
    digest,
  };
  const [start] = await Promise.all(writers.map((writer) => writer.finish(facts)));
  if (start === undefined) throw new Error('a restored cluster must have at least one member');
  return start;
}

function rosterOf(members: readonly PeerEndpoint[], { voters }: Genesis): readonly MemberRecord[] {
  const addresses = new Map(members.map(({ id, address }) => [id, formatEndpoint(address)]));
  return voters.map(({ id, incarnation }) => ({
    id: memberId(id, incarnation),
    address: addresses.get(id) ?? '',
  }));
}

async function writeChunks(writer: SnapshotWriter, chunks: Uint8Array): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    writer.write(chunks, (error) => (error === null ? resolve() : reject(error)));
  });
}
