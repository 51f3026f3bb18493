/**
 * Creates and opens a node's data directory; folder.ts describes its files. The order of the steps matters:
 *
 * - Create: the folder, then LevelDB in `log/` (which takes the lock), then the watermark file (the count of durable
 *   writes), and last the identity file. Each step is durable before the next begins.
 * - Open: check the format and node id in the identity file, then open LevelDB (which takes the lock). Then read the
 *   identity file again, because another process may have changed it before the lock was taken.
 * - Renew, after data loss: move all files to `lost/` (replacement.ts), then create the directory again.
 */
import type { Membership, MembershipAt } from '../raft/contract/membership.ts';
import { QuorateError } from '../wire/errors.ts';
import type { Genesis } from '../wire/messages/peer-protocol.ts';
import type { VersionRange } from '../wire/versions.ts';
import {
  assertNothingPromised,
  diskError,
  folderError,
  hasSnapshots,
  inspectFolder,
  LOST_FOLDER,
} from './directory/folder.ts';
import {
  encodeIdentity,
  type Forked,
  genesisOf,
  IDENTITY_FILE,
  type Identity,
} from './directory/identity.ts';
import { makeIdentity, readIdentity } from './directory/identity-file.ts';
import type { Disk, KeyValueEngine, LogStore, Place } from './contract/interfaces.ts';
import { LOCAL_DISK } from './disk/local-disk.ts';
import { openLog } from './log/log-opening.ts';
import type { DurableLog } from './log/log-store.ts';
import {
  decodeRemembered,
  encodeRemembered,
  REMEMBERED_FILE,
  type RememberedWrites,
} from './directory/remembered-writes.ts';
import { hasOthers, isLoss, replacedIn } from './directory/replacement.ts';
import { SNAPSHOT_CHUNK_BYTES, type SnapshotManifest, type SnapshotStore } from './snapshots/interfaces.ts';
import { SnapshotFiles } from './snapshots/snapshot-files.ts';
import type { Schedule } from './log/watermark.ts';

export interface DataDirectoryOptions {
  readonly path: string;
  readonly nodeId: string;
  /**
   * Whether the node is configured with peers, which may have copies of the data. If so, a directory that has lost data
   * is replaced with an empty directory instead of causing an error.
   * @default false
   */
  readonly hasPeers?: boolean;
  /**
   * Source of random bytes for the id of a new directory (its "incarnation"). Two directories must never get the same
   * id, so the bytes must be unpredictable.
   */
  readonly randomBytes: (count: number) => Uint8Array;
  /** Calls `fn` once, about `delayMs` from now. */
  readonly schedule: Schedule;
  /** @default LOCAL_DISK */
  readonly disk?: Disk;
  /**
   * Size of a snapshot chunk, in bytes. Must be the same on all nodes, and must not change while snapshots exist.
   * Simulations use small chunks.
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
 * Opens the data directory, or creates it if it is missing. Rejects with DATA_DIR_UNUSABLE, DATA_LOCKED, WRONG_NODE,
 * FORMAT_UNSUPPORTED, CORRUPT or IO_FAILED.
 */
export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const place = (options.disk ?? LOCAL_DISK).at(options.path);
  try {
    return await openPlace(place, options).catch(async (error: unknown) => {
      const known = await readIdentity(place, options.nodeId, options.levels).catch(() => null);
      if (!isLoss(error) || !hasOthers(known, options.hasPeers === true)) throw error;
      await place.setAside();
      return await openPlace(place, options, error.message);
    });
  } catch (error) {
    throw folderError(place.path, error);
  }
}

/**
 * Opens or creates the data directory. If it replaces an unusable directory, the parameter `lost` says why the old data
 * was unusable, and the new identity file records that reason.
 */
async function openPlace(
  place: Place,
  options: DataDirectoryOptions,
  lost = 'its data was not usable',
): Promise<DataDirectory> {
  const names = await place.list();
  const kind = inspectFolder(place.path, names);
  const known = kind === 'ours' ? await readIdentity(place, options.nodeId, options.levels) : null;
  if (kind === 'unfinished renewal') await place.setAside();
  else if (kind !== 'ours') await assertNothingPromised(place);

  await place.make();
  const warnings = [...(await place.closeToOthers())];
  const isAlone = known !== null && known.genesis !== null && !hasOthers(known, false);
  const damaged = (message: string): void => void warnings.push(message);
  const engine = await place.openLog({ createIfMissing: known === null, ...(isAlone ? { damaged } : {}) });
  try {
    const found = await readIdentity(place, options.nodeId, options.levels);
    const replaces = kind === 'unfinished renewal' ? await replacedIn(place, lost) : null;
    const identity = found ?? (await makeIdentity(place, options.nodeId, options.randomBytes, replaces));
    // The subfolder `lost/` holds unusable old data, which the node deletes when it rejoins its cluster. If the node
    // has rejoined and `lost/` still exists, a crash interrupted that step, so delete the subfolder now.
    if (identity.genesis !== null && names?.includes(LOST_FOLDER) === true) await place.removeAside();
    const remembered = await place.files.read(REMEMBERED_FILE);
    return new DataDirectory({
      identity,
      remembered: remembered === null ? {} : decodeRemembered(remembered),
      place,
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

interface Parts {
  readonly identity: Identity;
  readonly remembered: RememberedWrites;
  readonly place: Place;
  readonly engine: KeyValueEngine;
  readonly options: DataDirectoryOptions;
  readonly warnings: readonly string[];
  /**
   * Whether the data directory had snapshots just before this process locked it. The value may be outdated, because
   * another process could change the directory until the lock was taken.
   */
  readonly hadSnapshots: boolean;
}

export class DataDirectory {
  readonly #parts: Parts;
  #snapshots: SnapshotFiles;
  readonly #warnings: string[];
  #engine: KeyValueEngine;
  #identity: Identity;
  #remembered: RememberedWrites;
  #log: DurableLog | null = null;
  #saving: Promise<void> = Promise.resolve();

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#engine = parts.engine;
    this.#identity = parts.identity;
    this.#remembered = parts.remembered;
    this.#warnings = [...parts.warnings];
    this.#snapshots = this.#snapshotFiles(parts.hadSnapshots);
  }

  #snapshotFiles(hadSome: boolean): SnapshotFiles {
    const { place, options } = this.#parts;
    return new SnapshotFiles({
      place,
      hadSome,
      clusterId: () => this.#identity.genesis?.clusterId ?? null,
      chunkBytes: options.snapshotChunkBytes ?? SNAPSHOT_CHUNK_BYTES,
      warn: (message) => this.#warnings.push(message),
    });
  }

  /**
   * The number of durable writes that each peer last reported, as read from disk at startup. A peer that now reports a
   * lower number has had its disk rolled back. Empty after `renew` has replaced the data directory.
   */
  get remembered(): RememberedWrites {
    return this.#remembered;
  }

  get identity(): Identity {
    return this.#identity;
  }

  /** Warnings for the operator. Complete once the directory and its log are open. */
  get warnings(): readonly string[] {
    return this.#warnings;
  }

  /** The snapshot store. Usable after `openLog`, except while `close` or `renew` is running. */
  get snapshots(): SnapshotStore {
    return this.#snapshots;
  }

  /**
   * Durably stores the genesis record: the cluster's id and initial voters. Storing the same record again does nothing.
   * A different record is refused with WRONG_CLUSTER.
   */
  async saveGenesis(genesis: Genesis): Promise<void> {
    const known = this.#identity.genesis;
    if (known !== null) {
      if (JSON.stringify(known) === JSON.stringify(genesisOf(genesis))) return;
      throw new QuorateError('WRONG_CLUSTER', `this node belongs to cluster ${known.clusterId} already`);
    }
    await this.#save({ genesis: genesisOf(genesis) });
  }

  /** Stores the membership, so that the next start can connect to the members before the log is read. */
  async saveMembership(membership: MembershipAt): Promise<void> {
    await this.#save({ membership });
  }

  /**
   * Records that this node has joined the cluster. `membership` must be committed and must contain this node's current
   * member id.
   *
   * Also deletes the subfolder `lost/`, which holds this node's unusable old data. That data is no longer needed: a
   * majority has committed `membership`, so that majority also has all earlier committed entries.
   */
  async takePlace(genesis: Genesis, membership: MembershipAt): Promise<void> {
    const memberSince = membership.index;
    await this.#save({ genesis: genesisOf(genesis), membership, memberSince, replaces: null });
    await this.#withDisk(() => this.#parts.place.removeAside());
  }

  /** Whether the cluster has other nodes from which lost data could be fetched again. */
  get hasOthers(): boolean {
    return hasOthers(this.#identity, this.#parts.options.hasPeers === true);
  }

  /**
   * Gives up this node's data: moves it to the subfolder `lost/`, records `reason`, and creates an empty directory with
   * a new random id. The node must then join the cluster as a new member. The log and snapshots must not be in use.
   */
  async renew(reason: string): Promise<void> {
    const { place, options } = this.#parts;
    await this.#saving;
    await this.#withDisk(async () => {
      await this.#log?.close();
      await this.#engine.close();
      place.close();
      await place.setAside();
      this.#log = null;
      this.#engine = await place.openLog({ createIfMissing: true });
      const replaces = await replacedIn(place, reason);
      this.#identity = await makeIdentity(place, options.nodeId, options.randomBytes, replaces);
      this.#snapshots = this.#snapshotFiles(false);
      this.#remembered = {};
    });
  }

  /**
   * Marks this node's snapshots as unusable. Called when this node's state machine has diverged from that of the
   * majority. The mark is stored on disk until `trust` clears it.
   */
  async distrust(reason: string): Promise<void> {
    await this.#save({ distrusted: reason });
  }

  /**
   * Clears the mark with which `distrust` declared this node's snapshots unusable. First deletes all snapshots except
   * `snapshot`, which must come from a node with the correct state. The caller must close the log before this call.
   */
  async trust(snapshot: SnapshotManifest): Promise<void> {
    await this.#withDisk(() => this.#snapshots.keepOnly(new Set([snapshot.id])));
    await this.#save({ distrusted: null });
  }

  /** Records for good that this directory has another history than its cluster. The data stays as it is. */
  async saveForked(forked: Forked): Promise<void> {
    await this.#save({ forked });
  }

  async saveRemembered(remembered: RememberedWrites): Promise<void> {
    const { files } = this.#parts.place;
    await this.#withDisk(() => files.replace(REMEMBERED_FILE, encodeRemembered(remembered)));
  }

  /** Writes a change to the identity file. Calls are serialized, and each builds on the result of the previous call. */
  async #save(change: Partial<Identity>): Promise<void> {
    const saving = this.#saving.then(() =>
      this.#withDisk(async () => {
        const identity = { ...this.#identity, ...change };
        await this.#parts.place.files.replace(IDENTITY_FILE, encodeIdentity(identity));
        this.#identity = identity;
      }),
    );
    this.#saving = saving.catch(() => {});
    await saving;
  }

  async #withDisk(work: () => Promise<void>): Promise<void> {
    await work().catch((error: unknown) => {
      throw diskError(this.#parts.place.path, error);
    });
  }

  /**
   * Opens the log. Rejects with CORRUPT if acknowledged data is damaged, and with RECOVERING if it is missing. May also
   * reject with FORMAT_UNSUPPORTED or IO_FAILED. A closed log may be opened again; it then continues from the newest
   * snapshot, as after a restart.
   */
  async openLog(genesisMembership: Membership): Promise<LogStore> {
    // After a failed write, LevelDB may acknowledge writes that it then loses. Only a new process may open it again.
    if (this.#log?.failure) throw this.#log.failure;
    if (this.#log !== null && !this.#log.isReleased) throw new Error('the log is open already');
    const { place, options } = this.#parts;
    this.#log = await openLog({
      engine: this.#engine,
      files: place.files,
      snapshots: this.#snapshots,
      incarnation: this.#identity.incarnation,
      genesisMembership,
      schedule: options.schedule,
      warn: (message) => this.#warnings.push(message),
    }).catch((error: unknown) => {
      throw diskError(place.path, error);
    });
    return this.#log;
  }

  /** Waits for pending writes, closes the log and all files, and releases the directory's lock. */
  async close(): Promise<void> {
    try {
      await this.#log?.close();
    } finally {
      await this.#saving;
      this.#parts.place.close();
      await this.#engine.close();
    }
  }
}
