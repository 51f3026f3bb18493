/** The log's database as a process sees it, with LevelDB's behavior on a failing disk. */

import { ioError } from '../../../src/storage/contract/errors.ts';
import type { EngineBatch, EngineRecord, KeyValueEngine } from '../../../src/storage/index.ts';
import { takeUpToBytes } from '../../../src/storage/index.ts';
import type { DiskDevice, WriteOutcome } from './device.ts';
import type { DiskChange } from './image.ts';

type BatchCallback = (error: Error | null) => void;

/** The most records that one call of `page` returns, as with the real LevelDB. */
const PAGE_RECORDS = 1_000;

/** The process that has opened the database. */
export interface EngineProcess {
  change(change: DiskChange, outcome: WriteOutcome, done: BatchCallback): void;
  /**
   * Calls `result` after `ms` and resolves with its value. Never settles if the process has ended by then.
   */
  after<T>(ms: number, result: () => T): Promise<T>;
}

export class SimulatedEngine implements KeyValueEngine {
  readonly #process: EngineProcess;
  readonly #device: DiskDevice;
  #isWriting = false;
  #isClosed = false;
  /**
   * The cause of the first write failure; null if no write has failed. It decides how later writes behave, as
   * in LevelDB (docs/internals/storage.md). After a failed sync, writes are rejected. After a "disk full"
   * error, writes are acknowledged but lost at the next start.
   */
  #failed: 'write error' | 'no space' | null = null;

  constructor(process: EngineProcess, device: DiskDevice) {
    this.#process = process;
    this.#device = device;
  }

  write(batch: EngineBatch, done: BatchCallback): void {
    if (this.#isWriting) throw new Error('a batch was written while another batch was in flight');
    if (this.#isClosed) throw new Error('the database is closed');
    this.#isWriting = true;
    const change: DiskChange = {
      kind: 'batch',
      deletes: batch.deletes.map((key) => key.slice()),
      puts: batch.puts.map(({ key, value }) => ({ key: key.slice(), value: value.slice() })),
    };
    const outcome = this.#randomOutcome(change);
    this.#process.change(change, outcome, (error) => {
      this.#isWriting = false;
      if (error !== null) this.#failed ??= outcome === 'no space' ? 'no space' : 'write error';
      done(error);
    });
  }

  /** Returns the records in [gte, lte] as they were at the time of the call, like a LevelDB iterator. */
  range(gte: Uint8Array, lte: Uint8Array, limit: number, reverse: boolean): Promise<readonly EngineRecord[]> {
    const records = this.#device.image.records.range(gte, lte, limit, reverse);
    return this.#process.after(this.#device.randomReadLatencyMs(), () => {
      const failure = this.#device.randomReadError();
      if (failure !== null) throw ioError('the database cannot be read', failure);
      return records;
    });
  }

  async page(gte: Uint8Array, lte: Uint8Array, maxBytes: number): Promise<readonly EngineRecord[]> {
    return takeUpToBytes(await this.range(gte, lte, PAGE_RECORDS, false), maxBytes);
  }

  async keys(gte: Uint8Array, lte: Uint8Array, limit: number): Promise<readonly Uint8Array[]> {
    const records = await this.range(gte, lte, limit, false);
    return records.map((record) => record.key);
  }

  reclaim(): void {}

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#process.after(this.#device.randomReadLatencyMs(), () => {
      if (this.#device.lockedBy === this.#process) this.#device.lockedBy = null;
    });
  }

  #randomOutcome(change: DiskChange): WriteOutcome {
    const drawn = this.#device.randomWriteOutcome(change);
    if (this.#failed === 'write error') return 'rejected';
    return this.#failed === 'no space' && drawn !== 'no space' ? 'lost' : drawn;
  }
}
