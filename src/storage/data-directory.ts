/**
 * Creates and opens a node's data directory; directory-inspection.ts describes its files. The order of the
 * steps matters:
 *
 * - Create: the directory, then LevelDB in `log/` (which takes the lock), then the watermark file (the count
 *   of durable writes), and last the identity file. Each step is durable before the next begins.
 * - Open: check the formats of the files and the node id, then open LevelDB (which takes the lock). Then read
 *   the identity file again, because another process may have changed it before the lock was taken.
 * - Renew, after data loss: move all files to `lost/` (data-loss.ts), then create the directory again.
 */

import { errorCodeOf } from '../base/thrown.ts';
import type { MemberRecord, Membership, MembershipAt } from '../raft/contract/membership.ts';
import { QuorateError } from '../wire/errors.ts';
import type { Genesis, LogTail, NamedAddress } from '../wire/messages/peer-protocol.ts';
import { FEATURE_LEVELS, type VersionRange } from '../wire/versions.ts';
import {
  assertFeatureLevel,
  corruptError,
  ioError,
  pathDeletedError,
  unusableDirectoryError,
  wrongNodeError,
} from './contract/errors.ts';
import { chainStart } from './contract/hash-chain.ts';
import type { DirectoryHandle, Disk, KeyValueEngine, LogStore } from './contract/interfaces.ts';
import { ACCESS_FILE, type AccessRecord, encodeAccessRecord } from './directory/access-file.ts';
import {
  describeReplacedDirectory,
  hasOtherVoters,
  isDataLoss,
  replacedByRecoveredCluster,
} from './directory/data-loss.ts';
import {
  assertLogNeverWritten,
  classifyDataDirectory,
  DELETED_DIRECTORY,
  findClusterEvidence,
  hasSnapshots,
  LOG_DIRECTORY,
  toUnusableDirectoryError,
  wrapIfDiskFailure,
} from './directory/directory-inspection.ts';
import { assertKnownFormats } from './directory/format-check.ts';
import {
  decodeIdentity,
  encodeIdentity,
  type ForkPoint,
  IDENTITY_FILE,
  type IdentityRecord,
  newIdentity,
  normalizeGenesis,
  type ReplacedDirectory,
  type SurvivorRecord,
} from './directory/identity.ts';
import {
  classifyLostDirectory,
  type LostDirectory,
  type LostDirectoryStatus,
  lastSharedIndex,
  type RetainedDirectory,
  readLostDirectories,
} from './directory/lost-directories.ts';
import {
  decodePeerWriteCounts,
  encodePeerWriteCounts,
  PEER_WRITE_COUNTS_FILE,
  type PeerWriteCounts,
} from './directory/peer-write-counts.ts';
import { checkContents, checkPermissions } from './disk/check-open-files.ts';
import { LOCAL_DISK } from './disk/local-disk.ts';
import { assertWalComplete, openLog } from './log/log-opening.ts';
import type { DurableLog } from './log/log-store.ts';
import type { ScheduleTimer } from './log/watermark.ts';
import { initialWatermarkFile, WATERMARK_FILE } from './log/watermark-slots.ts';
import { SNAPSHOT_CHUNK_BYTES, type SnapshotManifest, type SnapshotStore } from './snapshots/interfaces.ts';
import { SnapshotFiles } from './snapshots/snapshot-files.ts';

/** How often a node that keeps a lost directory looks whether an operator has removed it. */
const RETAINED_DIRECTORY_POLL_MS = 500;

export interface DataDirectoryOptions {
  readonly path: string;
  readonly nodeId: string;
  /**
   * Whether the node is configured with peers, which may have copies of the data. If so, a directory that has
   * lost data is replaced with an empty directory instead of causing an error.
   * @default false
   */
  readonly hasPeers?: boolean;
  /**
   * Whether the node bootstraps a cluster automatically if the directory has none. If so, the remains of an
   * earlier cluster are rejected with CORRUPT.
   * @default false
   */
  readonly autoBootstraps?: boolean;
  /**
   * Source of random bytes for the id of a new directory (its "incarnation"). Two directories must never get
   * the same id, so the bytes must be unpredictable.
   */
  readonly randomBytes: (count: number) => Uint8Array;
  /** Calls `fn` once, about `delayMs` from now. */
  readonly schedule: ScheduleTimer;
  /** @default LOCAL_DISK */
  readonly disk?: Disk;
  /**
   * Size of a snapshot chunk, in bytes. Must be the same on all nodes, and must not change while snapshots
   * exist. Simulations use small chunks.
   * @default SNAPSHOT_CHUNK_BYTES
   */
  readonly snapshotChunkBytes?: number;
  /**
   * The range of cluster feature levels (versions of the formats and messages) that this node supports.
   * @default LEVELS
   */
  readonly levels?: VersionRange;
}

/**
 * Opens the data directory, or creates it if it is missing. Rejects with DATA_DIR_UNUSABLE, DATA_LOCKED,
 * WRONG_NODE, FORMAT_UNSUPPORTED, CORRUPT or IO_FAILED.
 */
export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const handle = (options.disk ?? LOCAL_DISK).at(options.path);
  try {
    return await openOrCreate(handle, options).catch(async (error: unknown) => {
      const known = await readIdentity(handle, options.nodeId, options.levels).catch(() => null);
      if (!isDataLoss(error) || !hasOtherVoters(known, options.hasPeers === true)) throw error;
      await handle.quarantineData();
      return await openOrCreate(handle, { ...options, autoBootstraps: false }, error.message);
    });
  } catch (error) {
    throw toUnusableDirectoryError(handle.path, error);
  }
}

/**
 * Opens or creates the data directory. If it replaces an unusable directory, the parameter `lost` says why
 * the old data was unusable, and the new identity file records that reason.
 */
async function openOrCreate(
  handle: DirectoryHandle,
  options: DataDirectoryOptions,
  lost = 'its data was not usable',
): Promise<DataDirectory> {
  const names = await handle.list();
  await assertKnownFormats(handle, names ?? []);
  if (options.autoBootstraps === true) await assertNoEarlierCluster(handle, names ?? [], options);
  const kind = classifyDataDirectory(handle.path, names);
  const known = kind === 'ours' ? await readIdentity(handle, options.nodeId, options.levels) : null;
  if (kind === 'unfinished quarantine') {
    await handle.quarantineData();
    return await openOrCreate(handle, options, lost);
  }
  if (kind !== 'ours') await assertLogNeverWritten(handle);

  await handle.create();
  const warnings = [...(await handle.restrictPermissions())];
  const isAlone = known !== null && known.genesis !== null && !hasOtherVoters(known, false);
  const engine = await handle.openLog({
    createIfMissing: known === null,
    ...(isAlone && {
      onHarmlessCorruption: (message) => void warnings.push(message),
      verifyReplay: (replayed, wal) =>
        assertWalComplete({ engine: replayed, files: handle.files, incarnation: known.incarnation }, wal),
    }),
  });
  try {
    const found = await readIdentity(handle, options.nodeId, options.levels);
    const lostDirectories = await readLostDirectories(handle, names);
    const replaces = kind === 'unfinished renewal' ? describeReplacedDirectory(lostDirectories, lost) : null;
    const identity =
      found ?? (await writeInitialFiles(handle, options.nodeId, options.randomBytes, replaces));
    if (names?.includes(DELETED_DIRECTORY) === true) await handle.removeQuarantinedData(DELETED_DIRECTORY);
    const peerWriteCounts = await handle.files.read(PEER_WRITE_COUNTS_FILE);
    return new DataDirectory({
      identity,
      lostDirectories,
      peerWriteCounts: peerWriteCounts === null ? {} : decodePeerWriteCounts(peerWriteCounts),
      handle,
      engine,
      options,
      warnings,
      hadSnapshots: hasSnapshots(names),
    });
  } catch (error) {
    await engine.close();
    throw error;
  }
}

/**
 * Rejects with CORRUPT if the directory belongs to no cluster, but has files that only a cluster member
 * writes.
 */
async function assertNoEarlierCluster(
  handle: DirectoryHandle,
  names: readonly string[],
  { nodeId, levels }: DataDirectoryOptions,
): Promise<void> {
  const evidence = findClusterEvidence(names);
  if (evidence === undefined) return;
  const identity = await readIdentity(handle, nodeId, levels);
  if (identity !== null && (identity.genesis !== null || identity.replaces !== null)) return;
  throw corruptError(
    `${handle.path} has lost its cluster identity but still contains ${evidence}; refusing to bootstrap a new cluster`,
  );
}

interface DataDirectoryParts {
  readonly identity: IdentityRecord;
  readonly lostDirectories: readonly LostDirectory[];
  readonly peerWriteCounts: PeerWriteCounts;
  readonly handle: DirectoryHandle;
  readonly engine: KeyValueEngine;
  readonly options: DataDirectoryOptions;
  readonly warnings: readonly string[];
  /**
   * Whether the data directory had snapshots just before this process locked it. The value may be outdated,
   * because another process could change the directory until the lock was taken.
   */
  readonly hadSnapshots: boolean;
}

export class DataDirectory {
  readonly #parts: DataDirectoryParts;
  #snapshots: SnapshotFiles;
  readonly #warnings: string[];
  #engine: KeyValueEngine;
  #identity: IdentityRecord;
  #peerWriteCounts: PeerWriteCounts;
  #log: DurableLog | null = null;
  #saving: Promise<void> = Promise.resolve();
  #lostDirectories: readonly LostDirectory[];
  #cancelPoll: (() => void) | null = null;
  #polled: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(parts: DataDirectoryParts) {
    this.#parts = parts;
    this.#engine = parts.engine;
    this.#identity = parts.identity;
    this.#peerWriteCounts = parts.peerWriteCounts;
    this.#warnings = [...parts.warnings];
    this.#snapshots = this.#createSnapshotStore(parts.hadSnapshots);
    this.#lostDirectories = parts.lostDirectories;
    this.#watchRetainedDirectories();
  }

  #createSnapshotStore(hadSnapshots: boolean): SnapshotFiles {
    const { handle, options } = this.#parts;
    return new SnapshotFiles({
      directory: handle,
      hadSnapshots,
      clusterId: () => this.#identity.genesis?.clusterId ?? null,
      chunkBytes: options.snapshotChunkBytes ?? SNAPSHOT_CHUNK_BYTES,
      warn: (message) => this.#warnings.push(message),
    });
  }

  /**
   * The number of durable writes that each peer last reported, as read from disk at startup. A peer that now
   * reports a lower number has had its disk rolled back. Empty after `replaceWithEmpty` has replaced the data
   * directory.
   */
  get peerWriteCounts(): PeerWriteCounts {
    return this.#peerWriteCounts;
  }

  get identity(): IdentityRecord {
    return this.#identity;
  }

  /** Warnings for the operator. Complete once the directory and its log are open. */
  get warnings(): readonly string[] {
    return this.#warnings;
  }

  /** The snapshot store. Usable after `openLog`, except while `close` or `replaceWithEmpty` is running. */
  get snapshots(): SnapshotStore {
    return this.#snapshots;
  }

  /**
   * Durably stores the genesis record: the cluster's id and initial voters. Storing the same record again
   * does nothing. A different record is rejected with WRONG_CLUSTER.
   */
  async saveGenesis(genesis: Genesis): Promise<void> {
    const known = this.#identity.genesis;
    if (known !== null) {
      if (JSON.stringify(known) === JSON.stringify(normalizeGenesis(genesis))) return;
      throw new QuorateError('WRONG_CLUSTER', `this node already belongs to cluster ${known.clusterId}`);
    }
    await this.#updateIdentityFile({ genesis: normalizeGenesis(genesis) });
  }

  /** Stores the membership, so that the next start can connect to the members before the log is read. */
  async saveMembership(membership: MembershipAt): Promise<void> {
    await this.#updateIdentityFile({ membership });
  }

  /**
   * Records that this node has joined the cluster. `membership` must be committed and must contain this
   * node's current member id.
   *
   * Also deletes this node's old data of the same cluster. That data is no longer needed: a majority has
   * committed `membership`, so that majority also has all earlier committed entries.
   */
  async completeJoin(genesis: Genesis, membership: MembershipAt): Promise<void> {
    const memberSince = membership.index;
    await this.#updateIdentityFile({
      genesis: normalizeGenesis(genesis),
      membership,
      memberSince,
      replaces: null,
    });
    await this.#deleteLostDirectories(['superseded']);
  }

  /** The lost directories that only a person may delete. */
  get retainedDirectories(): readonly RetainedDirectory[] {
    return this.#lostDirectories.flatMap((dir) => {
      const verdict = classifyLostDirectory(dir, this.#identity);
      if (verdict.kind !== 'kept') return [];
      const clusterId = dir.former?.genesis?.clusterId ?? null;
      return { path: `${this.#parts.handle.path}/${dir.name}`, clusterId, fromIndex: verdict.fromIndex };
    });
  }

  /** Whether `deleteLostData` has something to delete. */
  get hasRedundantData(): boolean {
    return this.#lostDirectories.some((dir) => classifyLostDirectory(dir, this.#identity).kind !== 'kept');
  }

  /**
   * Deletes the lost directories of which the cluster has every write. Call it when the node has the data of
   * its cluster.
   */
  async deleteLostData(): Promise<void> {
    await this.#deleteLostDirectories(['superseded', 'taken over']);
  }

  async #deleteLostDirectories(kinds: readonly LostDirectoryStatus['kind'][]): Promise<void> {
    const isDue = (dir: LostDirectory): boolean =>
      kinds.includes(classifyLostDirectory(dir, this.#identity).kind);
    if (!this.#lostDirectories.some(isDue)) return;
    this.#lostDirectories = this.#lostDirectories.filter((dir) => !isDue(dir));
    await this.#enqueue(async () => {
      // An operator may have exchanged a directory since it was read.
      const dirs = await this.#readLostDirectories();
      for (const { name } of dirs.filter(isDue)) await this.#parts.handle.removeQuarantinedData(name);
      this.#lostDirectories = dirs.filter((dir) => !isDue(dir));
    });
  }

  async #readLostDirectories(): Promise<readonly LostDirectory[]> {
    const { handle } = this.#parts;
    return await readLostDirectories(handle, await handle.list());
  }

  #watchRetainedDirectories(): void {
    if (this.#isClosed || this.#cancelPoll !== null || this.retainedDirectories.length === 0) return;
    this.#cancelPoll = this.#parts.options.schedule(RETAINED_DIRECTORY_POLL_MS, () => {
      this.#polled = this.#pollLostDirectories();
    });
  }

  async #pollLostDirectories(): Promise<void> {
    const before = this.#lostDirectories;
    // If the directory cannot be listed, the directories stay reported.
    const found = await this.#readLostDirectories().catch(() => before);
    if (this.#lostDirectories === before) this.#lostDirectories = found;
    this.#cancelPoll = null;
    this.#watchRetainedDirectories();
  }

  /** Closes the log, which must not be in use, and records that this node never runs it again. */
  async retire(retired: SurvivorRecord): Promise<void> {
    await this.#log?.close();
    await this.#updateIdentityFile({ retired });
  }

  /**
   * Makes this directory the first member of a recovered cluster, in one atomic step. The log must be closed,
   * and the recovered cluster's first snapshot must be stored and end behind the log. From then on the older
   * snapshots belong to another cluster and are ignored, and `openLog` replaces the log by that snapshot, as
   * it does with a fetched one.
   */
  async bootstrapRecoveredCluster(genesis: Genesis, snapshot: SnapshotManifest): Promise<void> {
    const { id, last, membership } = snapshot;
    // The snapshot is about to become the only copy of the data.
    if (!(await this.#snapshots.isIntact(snapshot))) {
      throw ioError(
        `${this.#parts.handle.path} is missing the initial snapshot for the recovered cluster`,
        new Error('verification failed after writing'),
      );
    }
    const first = { index: last.index, membership };
    await this.#updateIdentityFile({ genesis, membership: first, memberSince: 0, retired: null });
    await this.#wrapDiskErrors(() => this.#snapshots.deleteAllExcept(new Set([id])));
  }

  /**
   * Gives up this node's cluster for its recovered cluster. Moves the data to `lost/`, as `replaceWithEmpty`
   * does. `roster` has the nodes that this node will ask to let it join.
   */
  async yieldToRecoveredCluster(recoveredCluster: Genesis, roster: readonly MemberRecord[]): Promise<void> {
    const { genesis, replaces } = this.#identity;
    const retired = { kind: 'superseded', recoveredCluster, roster } as const;
    const replaced = replacedByRecoveredCluster(replaces?.incarnation ?? null, retired);
    if (genesis === null) return await this.#updateIdentityFile({ replaces: replaced });
    await this.#updateIdentityFile({ retired: { ...retired, log: await this.#readLogTail() } });
    await this.replaceWithEmpty(replaced.reason);
  }

  /**
   * Gives up the data of a retired node whose cluster serves without it, as `replaceWithEmpty` does. The
   * others may run on older copies of their data, so it first records whether their leader's log has all of
   * this one.
   */
  async returnToCluster(reason: string, leaderLog: LogTail | null): Promise<void> {
    const { retired } = this.#identity;
    const own = await this.#readLogTail();
    if (
      retired?.kind === 'survivor' &&
      own !== null &&
      leaderLog !== null &&
      own.lastIndex <= (lastSharedIndex(own, leaderLog) ?? 0)
    ) {
      await this.#updateIdentityFile({ retired: { ...retired, isLogCovered: true } });
    }
    await this.replaceWithEmpty(reason);
  }

  /** Returns how the log on disk ends; null if it is corrupt. The log must not be in use. */
  async #readLogTail(): Promise<LogTail | null> {
    await this.#log?.close();
    try {
      const { last, terms } = (await this.openLog({ voters: [], outgoing: [], learners: [] })).recovered;
      return { lastIndex: last.index, terms };
    } catch (error) {
      if (!isDataLoss(error)) throw error;
      return null;
    }
  }

  /** Whether the cluster has other nodes from which lost data could be fetched again. */
  get hasOtherVoters(): boolean {
    return hasOtherVoters(this.#identity, this.#parts.options.hasPeers === true);
  }

  /**
   * Gives up this node's data: moves it to the subdirectory `lost/`, records `reason`, and creates an empty
   * directory with a new random id. The node must then join the cluster as a new member. The log and
   * snapshots must not be in use.
   */
  async replaceWithEmpty(reason: string): Promise<void> {
    const { handle, options } = this.#parts;
    await this.#enqueue(async () => {
      await this.#log?.close();
      await this.#engine.close();
      handle.close();
      await handle.quarantineData();
      this.#log = null;
      this.#engine = await handle.openLog({ createIfMissing: true });
      const lostDirectories = await this.#readLostDirectories();
      const replaces = describeReplacedDirectory(lostDirectories, reason);
      this.#identity = await writeInitialFiles(handle, options.nodeId, options.randomBytes, replaces);
      this.#lostDirectories = lostDirectories;
      this.#snapshots = this.#createSnapshotStore(false);
      this.#peerWriteCounts = {};
    });
  }

  /**
   * Marks this node's snapshots as unusable. Called when this node's state machine has diverged from that of
   * the majority. The mark is stored on disk until `keepOnlyTrustedSnapshot` clears it.
   */
  async markSnapshotsUntrusted(reason: string): Promise<void> {
    await this.#updateIdentityFile({ distrusted: reason });
  }

  /**
   * Clears the mark with which `markSnapshotsUntrusted` declared this node's snapshots unusable. First
   * deletes all snapshots except `snapshot`, which must come from a node with the correct state. The caller
   * must close the log before this call.
   */
  async keepOnlyTrustedSnapshot(snapshot: SnapshotManifest): Promise<void> {
    await this.#wrapDiskErrors(() => this.#snapshots.deleteAllExcept(new Set([snapshot.id])));
    await this.#updateIdentityFile({ distrusted: null });
  }

  /**
   * Records permanently that this directory's log has diverged from the cluster's. Leaves the data unchanged.
   */
  async saveForkPoint(forked: ForkPoint): Promise<void> {
    await this.#updateIdentityFile({ forked });
  }

  async saveLastClients(lastClients: readonly NamedAddress[]): Promise<void> {
    await this.#updateIdentityFile({ lastClients });
  }

  async saveAccess(record: AccessRecord): Promise<void> {
    await this.#enqueue(() => this.#parts.handle.files.replace(ACCESS_FILE, encodeAccessRecord(record)));
  }

  async savePeerWriteCounts(peerWriteCounts: PeerWriteCounts): Promise<void> {
    const { files } = this.#parts.handle;
    await this.#wrapDiskErrors(() =>
      files.replace(PEER_WRITE_COUNTS_FILE, encodePeerWriteCounts(peerWriteCounts)),
    );
  }

  /**
   * Writes a change to the identity file. Calls are serialized, and each builds on the result of the previous
   * call.
   */
  async #updateIdentityFile(change: Partial<IdentityRecord>): Promise<void> {
    await this.#enqueue(async () => {
      const identity = { ...this.#identity, ...change };
      await this.#parts.handle.files.replace(IDENTITY_FILE, encodeIdentity(identity));
      this.#identity = identity;
    });
  }

  async #enqueue(work: () => Promise<void>): Promise<void> {
    const saving = this.#saving.then(() => this.#wrapDiskErrors(work));
    this.#saving = saving.catch(() => {});
    await saving;
    // A new identity can change the verdict on a lost directory.
    this.#watchRetainedDirectories();
  }

  async #wrapDiskErrors(work: () => Promise<void>): Promise<void> {
    await work().catch((error: unknown) => {
      const { path } = this.#parts.handle;
      throw errorCodeOf(error) === 'ENOENT' ? pathDeletedError(path, error) : wrapIfDiskFailure(path, error);
    });
  }

  /**
   * Opens the log. Rejects with CORRUPT if acknowledged data is corrupt, and with REPAIRING if it is missing.
   * May also reject with FORMAT_UNSUPPORTED or IO_FAILED. A closed log may be opened again; it then continues
   * from the newest snapshot, as after a restart.
   */
  async openLog(genesisMembership: Membership): Promise<LogStore> {
    // After a failed write, LevelDB may acknowledge writes that it then loses. Only a new process may open it
    // again.
    if (this.#log?.failure) throw this.#log.failure;
    if (this.#log !== null && !this.#log.isClosedCleanly) throw new Error('the log is already open');
    const { handle, options } = this.#parts;
    this.#log = await openLog({
      engine: this.#engine,
      files: handle.files,
      snapshots: this.#snapshots,
      incarnation: this.#identity.incarnation,
      genesisMembership,
      earlierLog: this.#identity.earlierLog,
      schedule: options.schedule,
      warn: (message) => this.#warnings.push(message),
    }).catch((error: unknown) => {
      throw wrapIfDiskFailure(handle.path, error);
    });
    // This is the whole migration from an earlier format. It precedes the first write to the log.
    const { earlierLog } = this.#log;
    if (earlierLog !== undefined && earlierLog.lastTerm !== this.#identity.earlierLog?.lastTerm) {
      await this.#updateIdentityFile({ earlierLog });
    }
    // If an initial member's first snapshot is corrupt before it has replaced the log, the log is still the
    // original cluster's.
    const { genesis, memberSince } = this.#identity;
    if (memberSince === 0 && this.#log.baseIndex <= (genesis?.recoveryOrigin?.lastIndex ?? -1)) {
      throw (
        this.#snapshots.readError ?? corruptError(`${handle.path} is missing the initial cluster snapshot`)
      );
    }
    return this.#log;
  }

  /**
   * Rejects if a start with these options would not find this directory intact on the local disk. It changes
   * nothing. The node goes on writing, so the caller should believe only an error that it gets twice.
   */
  async checkReopening({ path, nodeId }: Pick<DataDirectoryOptions, 'path' | 'nodeId'>): Promise<void> {
    const own = this.#parts.handle;
    const next = LOCAL_DISK.at(path);
    try {
      await checkPermissions(next);
      if ((await this.#engine.isAt?.(`${next.path}/${LOG_DIRECTORY}`)) === false) {
        if (next.path === own.path) throw pathDeletedError(`${own.path}, or its log,`);
        const hint = 'Correct the data setting, or move the directory while the node is stopped.';
        throw unusableDirectoryError(next.path, `does not match the active data directory ${own.path}`, hint);
      }
      await assertKnownFormats(next, (await next.list()) ?? []);
      const found = await readIdentity(next, nodeId, this.#parts.options.levels);
      if (found?.incarnation !== this.#identity.incarnation) {
        throw pathDeletedError(`${next.path}/${IDENTITY_FILE}`);
      }
      await checkContents(next, this.#snapshots);
    } catch (error) {
      throw toUnusableDirectoryError(next.path, error);
    }
  }

  /** Waits for pending writes, closes the log and all files, and releases the directory's lock. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelPoll?.();
    try {
      await this.#log?.close();
    } finally {
      await this.#saving;
      await this.#polled;
      this.#parts.handle.close();
      await this.#engine.close();
    }
  }
}

/**
 * Reads the identity file; null if it does not exist. Rejects with CORRUPT, WRONG_NODE or FORMAT_UNSUPPORTED.
 */
async function readIdentity(
  directory: DirectoryHandle,
  nodeId: string,
  levels: VersionRange = FEATURE_LEVELS,
): Promise<IdentityRecord | null> {
  const record = await directory.files.read(IDENTITY_FILE);
  if (record === null) return null;
  const identity = decodeIdentity(record, directory.path);
  if (identity.nodeId !== nodeId) throw wrongNodeError(directory.path, identity.nodeId, nodeId);
  assertFeatureLevel(identity.membership?.membership ?? {}, levels, directory.path);
  return identity;
}

async function writeInitialFiles(
  { files }: DirectoryHandle,
  nodeId: string,
  randomBytes: (count: number) => Uint8Array,
  replaces: ReplacedDirectory | null = null,
): Promise<IdentityRecord> {
  const identity = newIdentity(nodeId, randomBytes, replaces);
  await files.replace(WATERMARK_FILE, initialWatermarkFile(chainStart(identity.incarnation)));
  await files.replace(IDENTITY_FILE, encodeIdentity(identity));
  return identity;
}
