/**
 * The simulated disk as one process sees it. Every operation completes asynchronously, in a later simulation event. If
 * the process exits or crashes, its pending operations never complete.
 */
import type {
  Disk,
  FileEngine,
  KeyValueEngine,
  LogFolder,
  OpenEngineOptions,
  Place,
} from '../../storage/index.ts';
import { LOG_FOLDER, LOST_FOLDER } from '../../storage/directory/folder.ts';
import { IDENTITY_FILE } from '../../storage/directory/identity.ts';
import { corrupt, locked } from '../../storage/contract/refusals.ts';
import { snapshotOf } from '../../storage/snapshots/manifest.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { crash, type Flying, type ProcessEnd } from './crash.ts';
import type { Device, Fate } from './device.ts';
import { systemError } from './faults.ts';
import type { Change, DiskImage } from './image.ts';
import { keyText } from './ordered-records.ts';
import { SimulatedEngine } from './simulated-engine.ts';

type Done = (error: Error | null) => void;

/** One stage of a durable disk operation. A crash has different effects at each stage. */
export interface DurableStep {
  readonly operation: Change['kind'];
  /** True for a batch that deletes the newest block of log entries, that is, a truncation of the log. */
  readonly isCut: boolean;
  /** True if the operation writes or removes a file of a snapshot. */
  readonly isOfSnapshot: boolean;
  readonly moment:
    | 'begins'
    /** The write is in progress: whether it survives a crash is drawn at random. */
    | 'flies'
    /** The write has reached the disk, but is not yet acknowledged to the process. */
    | 'lands';
}

export class ProcessDisk implements Disk {
  /** Called at each stage of a durable operation. The handler may crash the process there by calling `detach`. */
  onStep: (step: DurableStep) => void = () => {};
  readonly #device: Device;
  readonly #kernel: Kernel;
  /** The writes in progress, in the order in which they began. */
  readonly #flying = new Set<Flying>();
  #isGone = false;

  constructor(device: Device, kernel: Kernel) {
    this.#device = device;
    this.#kernel = kernel;
  }

  /** Whether no write is in progress. */
  get isIdle(): boolean {
    return this.#flying.size === 0;
  }

  at(path: string): Place {
    return new SimulatedPlace(this, this.#device, path);
  }

  /**
   * Detaches a process that has exited or crashed: releases its database lock and decides which of its unfinished
   * writes survive. The process's pending operations never complete. Further calls have no effect.
   */
  detach(how: ProcessEnd): void {
    if (this.#isGone) return;
    this.#isGone = true;
    if (this.#device.lockedBy === this) this.#device.lockedBy = null;
    const flying = [...this.#flying];
    this.#flying.clear();
    crash(this.#device, flying, how);
  }

  /**
   * Writes and syncs a change. `fate` is the outcome that was drawn for this write. Calls `done` after the sync
   * latency, with an error if that outcome is a failure.
   */
  change(change: Change, fate: Fate, done: Done): void {
    const flying: Flying = { change, fate, isCut: takesNewest(this.#device.image, change) };
    if (!this.#lives(flying, 'begins')) return;
    this.#flying.add(flying);
    if (!this.#lives(flying, 'flies')) return;
    this.#kernel.schedule(this.#device.syncMs(), () => this.#land(flying, done));
  }

  /** Writes and syncs a change, subject to the disk's random faults. Rejects if the write fails. */
  changed(change: Change): Promise<void> {
    return new Promise((resolve, reject) => {
      this.change(change, this.#device.drawFate(change), (error) => {
        if (error === null) resolve();
        else reject(error);
      });
    });
  }

  /** Calls `look` after `delayMs` and resolves with its result. Never settles if the process has ended by then. */
  after<T>(delayMs: number, look: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#isGone) return;
      this.#kernel.schedule(delayMs, () => {
        if (this.#isGone) return;
        this.#kernel.promised();
        try {
          resolve(look());
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  #land(flying: Flying, done: Done): void {
    if (this.#isGone) return;
    const again = (): void => {
      this.#kernel.schedule(0, () => this.#land(flying, done));
    };
    if (this.#device.holds(again)) return;
    this.#flying.delete(flying);
    const error = this.#device.perform(flying.change, flying.fate);
    if (!this.#lives(flying, 'lands')) return;
    // `done` may settle a promise, so tell the simulation kernel to run promise callbacks before its next event.
    this.#kernel.promised();
    done(error);
  }

  /**
   * Reports a stage of a write to the `onStep` handler, which may crash the process. Returns whether the process is
   * still alive afterwards.
   */
  #lives({ change, isCut }: Flying, moment: DurableStep['moment']): boolean {
    const isOfSnapshot = 'name' in change && snapshotOf(change.name) !== null;
    if (!this.#isGone) this.onStep({ operation: change.kind, isCut, isOfSnapshot, moment });
    return !this.#isGone;
  }
}

/** Whether the change deletes the newest block of log entries. A log truncation does; a compaction does not. */
function takesNewest({ records }: DiskImage, change: Change): boolean {
  if (change.kind !== 'batch' || change.deletes.length === 0) return false;
  // The database's last record holds the term and vote. The record before it is the newest block of log entries.
  const newest = records.at(records.size - 2);
  return newest !== undefined && change.deletes.some((key) => keyText(key) === keyText(newest.key));
}

class SimulatedPlace implements Place {
  readonly path: string;
  readonly files: FileEngine;
  readonly #process: ProcessDisk;
  readonly #device: Device;

  constructor(process: ProcessDisk, device: Device, path: string) {
    this.path = path;
    this.files = new SimulatedFiles(process, device);
    this.#process = process;
    this.#device = device;
  }

  list(): Promise<readonly string[] | null> {
    const { image } = this.#device;
    return this.#process.after(this.#device.readMs(), () =>
      image.made ? [...(image.hasLog ? [LOG_FOLDER] : []), ...image.files.keys()] : null,
    );
  }

  inspectLog(): Promise<LogFolder> {
    const { image } = this.#device;
    return this.#process.after(this.#device.readMs(), () => ({
      kind: image.records.size > 0 ? 'records' : 'empty',
    }));
  }

  async make(): Promise<void> {
    const isThere = await this.#process.after(this.#device.readMs(), () => this.#device.image.made);
    if (!isThere) await this.#process.changed({ kind: 'folder', folder: 'directory', there: true });
  }

  closeToOthers(): Promise<readonly string[]> {
    return this.#process.after(this.#device.readMs(), () => []);
  }

  /** Opens the log's database. LevelDB writes and syncs when it opens, so opening is subject to write faults. */
  async openLog({ createIfMissing }: OpenEngineOptions): Promise<KeyValueEngine> {
    const device = this.#device;
    await this.#process.after(device.readMs(), () => {
      if (device.lockedBy !== null) throw locked(this.path);
      if (!createIfMissing && !device.image.hasLog) {
        throw corrupt(`the log of ${this.path} is missing or has lost its file CURRENT`);
      }
      device.lockedBy = this.#process;
    });
    try {
      await this.#process.changed({ kind: 'folder', folder: 'log', there: true });
    } catch (error) {
      device.lockedBy = null;
      throw error;
    }
    return new SimulatedEngine(this.#process, device);
  }

  /**
   * Simulates moving a damaged directory's data into its `lost` subfolder. The simulation keeps only the identity file
   * in that subfolder, and deletes all other data.
   */
  async setAside(): Promise<void> {
    const device = this.#device;
    const names = await this.#process.after(device.readMs(), () => {
      if (device.lockedBy !== null) throw locked(this.path);
      return [...device.image.files.keys()].filter((name) => !name.startsWith(LOST_FOLDER));
    });
    const identity = device.image.files.get(IDENTITY_FILE);
    if (!device.image.files.has(LOST_FOLDER)) {
      if (identity !== undefined) await this.files.replace(`${LOST_FOLDER}/${IDENTITY_FILE}`, identity);
      await this.files.replace(LOST_FOLDER, new Uint8Array(0));
    }
    await this.files.remove(IDENTITY_FILE);
    for (const name of names) if (name !== IDENTITY_FILE) await this.files.remove(name);
    await this.#process.changed({ kind: 'log', records: null });
  }

  async removeAside(): Promise<void> {
    await this.files.remove(`${LOST_FOLDER}/${IDENTITY_FILE}`);
    await this.files.remove(LOST_FOLDER);
  }

  close(): void {
    // A simulated directory holds no handles, so there is nothing to close.
  }
}

class SimulatedFiles implements FileEngine {
  readonly #process: ProcessDisk;
  readonly #device: Device;

  constructor(process: ProcessDisk, device: Device) {
    this.#process = process;
    this.#device = device;
  }

  read(name: string): Promise<Uint8Array | null> {
    return this.readPart(name, 0, Infinity);
  }

  readPart(name: string, offset: number, length: number): Promise<Uint8Array | null> {
    return this.#process.after(this.#device.readMs(), () => {
      const failure = this.#device.drawReadError();
      if (failure !== null) throw failure;
      return this.#device.image.files.get(name)?.slice(offset, offset + length) ?? null;
    });
  }

  replace(name: string, content: Uint8Array): Promise<void> {
    return this.#process.changed({ kind: 'replace', name, content: new Uint8Array(content) });
  }

  remove(name: string): Promise<void> {
    return this.#process.changed({ kind: 'replace', name, content: null });
  }

  /** Writes into an existing file. `content` is not copied, so the caller must leave it unchanged until `done`. */
  overwrite(name: string, offset: number, content: Uint8Array, done: Done): void {
    const change: Change = { kind: 'overwrite', name, offset, content };
    const isThere = this.#device.image.files.has(name);
    this.#process.change(change, this.#device.drawFate(change), (error) => {
      done(isThere ? error : systemError('ENOENT', 'open'));
    });
  }
}
