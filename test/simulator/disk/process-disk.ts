/**
 * The simulated disk as one process sees it. Every operation completes asynchronously, in a later simulation
 * event. If the process exits or crashes, its pending operations never complete.
 */

import { corruptError, directoryLockedError } from '../../../src/storage/contract/errors.ts';
import { ACCESS_FILE } from '../../../src/storage/directory/access-file.ts';
import {
  LOG_DIRECTORY,
  LOST_DIRECTORY,
  nextLostDirectory,
  UNFINISHED_LOST_DIRECTORY,
} from '../../../src/storage/directory/directory-inspection.ts';
import { IDENTITY_FILE } from '../../../src/storage/directory/identity.ts';
import type {
  DirectoryHandle,
  Disk,
  FileEngine,
  KeyValueEngine,
  LogDirectoryStatus,
  OpenEngineOptions,
} from '../../../src/storage/index.ts';
import { snapshotIdFromFileName } from '../../../src/storage/snapshots/manifest.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { applyCrashToDisk, type InFlightWrite, type TerminationKind } from './crash.ts';
import type { DiskDevice, WriteOutcome } from './device.ts';
import { systemError } from './faults.ts';
import type { DiskChange, DiskImage } from './image.ts';
import { keyText } from './ordered-records.ts';
import { SimulatedEngine } from './simulated-leveldb.ts';

type WriteCallback = (error: Error | null) => void;

/** One stage of a durable disk operation. A crash has different effects at each stage. */
export interface DiskWriteStage {
  readonly operation: DiskChange['kind'];
  /** True for a batch that deletes the newest block of log entries, that is, a truncation of the log. */
  readonly isTruncation: boolean;
  /** True if the operation writes or removes a file of a snapshot. */
  readonly isSnapshotFile: boolean;
  readonly moment:
    | 'begins'
    /** The write is in progress: whether it survives a crash is drawn at random. */
    | 'in flight'
    /** The write has reached the disk, but is not yet acknowledged to the process. */
    | 'completes';
}

export class ProcessDisk implements Disk {
  /**
   * Called at each stage of a durable operation. The handler may crash the process there by calling `detach`.
   */
  onStep: (step: DiskWriteStage) => void = () => {};
  readonly #device: DiskDevice;
  readonly #kernel: Kernel;
  /** The writes in progress, in the order in which they began. */
  readonly #inFlight = new Set<InFlightWrite>();
  #isDetached = false;

  constructor(device: DiskDevice, kernel: Kernel) {
    this.#device = device;
    this.#kernel = kernel;
  }

  /** Whether no write is in progress. */
  get isIdle(): boolean {
    return this.#inFlight.size === 0;
  }

  get accessFile(): Uint8Array | null {
    return this.#device.image.files.get(ACCESS_FILE) ?? null;
  }

  at(path: string): DirectoryHandle {
    return new SimulatedDirectory(this, this.#device, path);
  }

  /**
   * Detaches a process that has exited or crashed: releases its database lock and decides which of its
   * unfinished writes survive. The process's pending operations never complete. Further calls have no effect.
   */
  detach(how: TerminationKind): void {
    if (this.#isDetached) return;
    this.#isDetached = true;
    if (this.#device.lockedBy === this) this.#device.lockedBy = null;
    const inFlight = [...this.#inFlight];
    this.#inFlight.clear();
    applyCrashToDisk(this.#device, inFlight, how);
  }

  /**
   * Writes and syncs a change. `outcome` is the outcome that was drawn for this write. Calls `done` after the
   * sync latency, with an error if that outcome is a failure.
   */
  change(change: DiskChange, outcome: WriteOutcome, done: WriteCallback): void {
    const inFlight: InFlightWrite = {
      change,
      outcome,
      isTruncation: deletesNewestBlock(this.#device.image, change),
    };
    if (!this.#reportStep(inFlight, 'begins')) return;
    this.#inFlight.add(inFlight);
    if (!this.#reportStep(inFlight, 'in flight')) return;
    this.#kernel.schedule(this.#device.randomSyncLatencyMs(), () => this.#completeWrite(inFlight, done));
  }

  /** Writes and syncs a change, subject to the disk's random faults. Rejects if the write fails. */
  writeAsync(change: DiskChange): Promise<void> {
    return new Promise((resolve, reject) => {
      this.change(change, this.#device.randomWriteOutcome(change), (error) => {
        if (error === null) resolve();
        else reject(error);
      });
    });
  }

  /**
   * Calls `compute` after `delayMs` and resolves with its result. Never settles if the process has ended by
   * then.
   */
  after<T>(delayMs: number, compute: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#isDetached) return;
      this.#kernel.schedule(delayMs, () => {
        if (this.#isDetached) return;
        this.#kernel.expectMicrotasks();
        try {
          resolve(compute());
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  #completeWrite(inFlight: InFlightWrite, done: WriteCallback): void {
    if (this.#isDetached) return;
    const again = (): void => {
      this.#kernel.schedule(0, () => this.#completeWrite(inFlight, done));
    };
    if (this.#device.deferIfStuck(again)) return;
    this.#inFlight.delete(inFlight);
    const error = this.#device.applyWriteWithOutcome(inFlight.change, inFlight.outcome);
    if (!this.#reportStep(inFlight, 'completes')) return;
    // `done` may settle a promise, so tell the simulation kernel to run promise callbacks before its next
    // event.
    this.#kernel.expectMicrotasks();
    done(error);
  }

  /**
   * Reports a stage of a write to the `onStep` handler, which may crash the process. Returns whether the
   * process is still alive afterwards.
   */
  #reportStep({ change, isTruncation }: InFlightWrite, moment: DiskWriteStage['moment']): boolean {
    const isSnapshotFile = 'name' in change && snapshotIdFromFileName(change.name) !== null;
    if (!this.#isDetached) this.onStep({ operation: change.kind, isTruncation, isSnapshotFile, moment });
    return !this.#isDetached;
  }
}

/**
 * Whether the change deletes the newest block of log entries. A log truncation does; a compaction does not.
 */
function deletesNewestBlock({ records }: DiskImage, change: DiskChange): boolean {
  if (change.kind !== 'batch' || change.deletes.length === 0) return false;
  // The database's last record holds the term and vote. The record before it is the newest block of log
  // entries.
  const newest = records.at(records.size - 2);
  return newest !== undefined && change.deletes.some((key) => keyText(key) === keyText(newest.key));
}

function isInLostDirectory(name: string): boolean {
  return name.startsWith(LOST_DIRECTORY) && name.includes('/');
}

class SimulatedDirectory implements DirectoryHandle {
  readonly path: string;
  readonly files: FileEngine;
  readonly #process: ProcessDisk;
  readonly #device: DiskDevice;

  constructor(process: ProcessDisk, device: DiskDevice, path: string) {
    this.path = path;
    this.files = new SimulatedFiles(process, device);
    this.#process = process;
    this.#device = device;
  }

  list(): Promise<readonly string[] | null> {
    const { image } = this.#device;
    return this.#process.after(this.#device.randomReadLatencyMs(), () =>
      image.exists
        ? [...(image.hasLog ? [LOG_DIRECTORY] : []), ...image.files.keys()].filter(
            (name) => !isInLostDirectory(name),
          )
        : null,
    );
  }

  inspectLog(): Promise<LogDirectoryStatus> {
    const { image } = this.#device;
    return this.#process.after(this.#device.randomReadLatencyMs(), () => ({
      kind: image.records.size > 0 ? 'records' : 'empty',
    }));
  }

  async create(): Promise<void> {
    const isThere = await this.#process.after(
      this.#device.randomReadLatencyMs(),
      () => this.#device.image.exists,
    );
    if (!isThere) await this.#process.writeAsync({ kind: 'directory', dir: 'directory', exists: true });
  }

  restrictPermissions(): Promise<readonly string[]> {
    return this.#process.after(this.#device.randomReadLatencyMs(), () => []);
  }

  /**
   * Opens the log's database. LevelDB writes and syncs when it opens, so opening is subject to write faults.
   */
  async openLog({ createIfMissing }: OpenEngineOptions): Promise<KeyValueEngine> {
    const device = this.#device;
    await this.#process.after(device.randomReadLatencyMs(), () => {
      if (device.lockedBy !== null) throw directoryLockedError(this.path);
      if (!createIfMissing && !device.image.hasLog) {
        throw corruptError(`the log of ${this.path} is missing or has no CURRENT file`);
      }
      device.lockedBy = this.#process;
    });
    try {
      await this.#process.writeAsync({ kind: 'directory', dir: 'log', exists: true });
    } catch (error) {
      device.lockedBy = null;
      throw error;
    }
    return new SimulatedEngine(this.#process, device);
  }

  /**
   * Simulates moving a corrupt directory's data into its `lost` subdirectory. The simulation keeps only the
   * identity file in that subdirectory, and deletes all other data. A file with the name of the subdirectory
   * stands for the subdirectory.
   */
  async quarantineData(): Promise<void> {
    const device = this.#device;
    const names = await this.#process.after(device.randomReadLatencyMs(), () => {
      if (device.lockedBy !== null) throw directoryLockedError(this.path);
      return [...device.image.files.keys()].filter(
        (name) => !name.startsWith(LOST_DIRECTORY) && name !== ACCESS_FILE,
      );
    });
    const identity = device.image.files.get(IDENTITY_FILE);
    // The simulated disk cannot rename, so the file that stands for the unfinished directory holds its final
    // name.
    const begun = identity === undefined ? device.image.files.get(UNFINISHED_LOST_DIRECTORY) : undefined;
    const dir =
      begun === undefined ? nextLostDirectory([...device.image.files.keys()]) : Buffer.from(begun).toString();
    if (begun === undefined) {
      await this.#process.writeAsync({
        kind: 'replace',
        name: `${dir}/${IDENTITY_FILE}`,
        content: identity ?? null,
      });
      await this.files.replace(UNFINISHED_LOST_DIRECTORY, Buffer.from(dir));
    }
    await this.files.remove(IDENTITY_FILE);
    await this.files.replace(dir, new Uint8Array(0));
    for (const name of names) if (name !== IDENTITY_FILE) await this.files.remove(name);
    await this.#process.writeAsync({ kind: 'log', records: null });
    await this.files.remove(UNFINISHED_LOST_DIRECTORY);
  }

  async removeQuarantinedData(dir: string): Promise<void> {
    await this.files.remove(dir);
    await this.files.remove(`${dir}/${IDENTITY_FILE}`);
  }

  close(): void {
    // A simulated directory holds no handles, so there is nothing to close.
  }
}

class SimulatedFiles implements FileEngine {
  readonly #process: ProcessDisk;
  readonly #device: DiskDevice;

  constructor(process: ProcessDisk, device: DiskDevice) {
    this.#process = process;
    this.#device = device;
  }

  read(name: string): Promise<Uint8Array | null> {
    return this.readPart(name, 0, Infinity);
  }

  readPart(name: string, offset: number, length: number): Promise<Uint8Array | null> {
    return this.#process.after(this.#device.randomReadLatencyMs(), () => {
      const failure = this.#device.randomReadError();
      if (failure !== null) throw failure;
      return this.#device.image.files.get(name)?.slice(offset, offset + length) ?? null;
    });
  }

  replace(name: string, content: Uint8Array): Promise<void> {
    return this.#process.writeAsync({ kind: 'replace', name, content: new Uint8Array(content) });
  }

  remove(name: string): Promise<void> {
    return this.#process.writeAsync({ kind: 'replace', name, content: null });
  }

  /**
   * Writes into an existing file. `content` is not copied, so the caller must leave it unchanged until
   * `done`.
   */
  overwrite(name: string, offset: number, content: Uint8Array, done: WriteCallback): void {
    const change: DiskChange = { kind: 'overwrite', name, offset, content };
    const isThere = this.#device.image.files.has(name);
    this.#process.change(change, this.#device.randomWriteOutcome(change), (error) => {
      done(isThere ? error : systemError('ENOENT', 'open'));
    });
  }
}
