/**
 * A node's data directory. folder.ts lists its files; here is the order in which they are created and opened.
 *
 *   create   folder ─ log/ (takes the lock) ─ watermark ─ identity     each durable before the next
 *   open     identity: format, node ─ log/ (takes the lock) ─ identity again, now that nobody else can change it
 *   renew    everything is set aside (replacement.ts) ─ create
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
import { encodeIdentity, genesisOf, IDENTITY_FILE, type Identity } from './directory/identity.ts';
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
   * Whether the node's settings name other nodes, which may have copies of the data. If so, a directory with lost data
   * is replaced by a new directory instead of causing an error.
   * @default false
   */
  readonly hasPeers?: boolean;
  /** Source of random bytes. Must be unpredictable: two directories must never get the same incarnation. */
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
   * The feature levels that this node supports.
   * @default LEVELS
   */
  readonly levels?: VersionRange;
}

/** Rejects with DATA_DIR_UNUSABLE, DATA_LOCKED, WRONG_NODE, FORMAT_UNSUPPORTED, CORRUPT or IO_FAILED. */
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

/** Opens or creates the directory. `lost` is the reason to record if earlier data was moved to `lost/`. */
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
    // Delete a leftover `lost/`: the node crashed after it rejoined its cluster and before it removed that folder.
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
  /** Whether the directory had snapshots when it was listed, before its lock was taken. */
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
   * The write counts of the other nodes, as stored when the directory was opened. Empty after `renew`; the other nodes
   * then report their counts again.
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

  /** The snapshot store. Usable after `openLog`, but not while the directory is being closed or renewed. */
  get snapshots(): SnapshotStore {
    return this.#snapshots;
  }

  /**
   * Stores the cluster's genesis record and resolves when it is durable. Storing the same record again does nothing; a
   * different record is refused with WRONG_CLUSTER.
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
   * Records that this node has become a member: `membership` is committed and contains this incarnation. Deletes the
   * old data in `lost/`, because a majority now has everything that was acknowledged.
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
   * Moves all data to `lost/` because of `reason`, and creates a new directory with a new incarnation, which is not a
   * member of the cluster yet. The log and the snapshots must not be in use.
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
   * Records that this node's snapshots must not be used, because a majority of nodes has a different state. The mark
   * survives restarts and is cleared by `trust`.
   */
  async distrust(reason: string): Promise<void> {
    await this.#save({ distrusted: reason });
  }

  /**
   * Clears the mark that `distrust` set. `snapshot` came from a node with the correct state; all other snapshots are
   * deleted. No log may be open.
   */
  async trust(snapshot: SnapshotManifest): Promise<void> {
    await this.#withDisk(() => this.#snapshots.keepOnly(new Set([snapshot.id])));
    await this.#save({ distrusted: null });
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
   * Opens the log. May be called again after the log was closed; the log then continues from the newest snapshot, as
   * after a restart. Rejects with CORRUPT or RECOVERING if acknowledged data is damaged or missing, and otherwise with
   * FORMAT_UNSUPPORTED or IO_FAILED.
   */
  async openLog(genesisMembership: Membership): Promise<LogStore> {
    if (this.#log !== null && !this.#log.isReleased)
      throw new Error('the log is open already, or has failed');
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

  /** Closes the log, records its end, and releases the lock. */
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
