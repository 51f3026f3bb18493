/** The log's database as a process sees it, with LevelDB's behaviour on a failing disk. */
import { firstBytes } from '../../storage/index.ts';
import type { EngineBatch, EngineRecord, KeyValueEngine } from '../../storage/index.ts';
import { ioFailed } from '../../storage/contract/refusals.ts';
import type { Device, Fate } from './device.ts';
import type { Change } from './image.ts';

type Done = (error: Error | null) => void;

/** The most records that one call of `page` returns, as with the real LevelDB. */
const PAGE_RECORDS = 1_000;

/** The process that has opened the database. */
export interface EngineProcess {
  change(change: Change, fate: Fate, done: Done): void;
  /** Calls `result` after `ms` and resolves with its value. Never settles if the process has ended by then. */
  after<T>(ms: number, result: () => T): Promise<T>;
}

export class SimulatedEngine implements KeyValueEngine {
  readonly #process: EngineProcess;
  readonly #device: Device;
  #isWriting = false;
  #isClosed = false;
  /**
   * The cause of the first write failure; null if no write has failed. It decides how later writes behave, as in
   * LevelDB (docs/storage.md). After a failed sync, writes are refused. After a "disk full" error, writes are
   * acknowledged but lost at the next start.
   */
  #failed: 'write error' | 'no space' | null = null;

  constructor(process: EngineProcess, device: Device) {
    this.#process = process;
    this.#device = device;
  }

  write(batch: EngineBatch, done: Done): void {
    if (this.#isWriting) throw new Error('one batch is in flight at a time');
    if (this.#isClosed) throw new Error('the database is closed');
    this.#isWriting = true;
    const change: Change = {
      kind: 'batch',
      deletes: batch.deletes.map((key) => key.slice()),
      puts: batch.puts.map(({ key, value }) => ({ key: key.slice(), value: value.slice() })),
    };
    const fate = this.#fateOf(change);
    this.#process.change(change, fate, (error) => {
      this.#isWriting = false;
      if (error !== null) this.#failed ??= fate === 'no space' ? 'no space' : 'write error';
      done(error);
    });
  }

  /** Returns the records in [gte, lte] as they were at the time of the call, like a LevelDB iterator. */
  range(gte: Uint8Array, lte: Uint8Array, limit: number, reverse: boolean): Promise<readonly EngineRecord[]> {
    const records = this.#device.image.records.range(gte, lte, limit, reverse);
    return this.#process.after(this.#device.readMs(), () => {
      const failure = this.#device.drawReadError();
      if (failure !== null) throw ioFailed('the database cannot be read', failure);
      return records;
    });
  }

  async page(gte: Uint8Array, lte: Uint8Array, bytesMax: number): Promise<readonly EngineRecord[]> {
    return firstBytes(await this.range(gte, lte, PAGE_RECORDS, false), bytesMax);
  }

  async keys(gte: Uint8Array, lte: Uint8Array, limit: number): Promise<readonly Uint8Array[]> {
    const records = await this.range(gte, lte, limit, false);
    return records.map((record) => record.key);
  }

  reclaim(): void {}

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#process.after(this.#device.readMs(), () => {
      if (this.#device.lockedBy === this.#process) this.#device.lockedBy = null;
    });
  }

  #fateOf(change: Change): Fate {
    const drawn = this.#device.drawFate(change);
    if (this.#failed === 'write error') return 'refused';
    return this.#failed === 'no space' && drawn !== 'no space' ? 'lost' : drawn;
  }
}
