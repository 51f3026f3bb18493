import type {
  EngineBatch,
  EngineRecord,
  FileEngine,
  KeyValueEngine,
} from '../../../src/storage/contract/interfaces.ts';
import { takeUpToBytes } from '../../../src/storage/contract/take-up-to-bytes.ts';
import type { SnapshotFilesOptions } from '../../../src/storage/snapshots/snapshot-files.ts';

type Done = (error: Error | null) => void;

interface Pending {
  readonly kind: 'batch' | 'file';
  /** Makes the operation durable. A crash may leave other data of a write to a file. */
  readonly apply: () => void;
  readonly done: Done;
}

/**
 * A disk in memory with its durable data and its pending operations. The test decides when each operation
 * ends, and what a crash does to the pending ones.
 */
export class MemoryDisk {
  readonly records = new Map<string, EngineRecord>();
  readonly files = new Map<string, Uint8Array>();
  readonly pending: Pending[] = [];
  /** Whether operations become durable at once, and call back a moment later. */
  instant = false;

  readonly engine: KeyValueEngine = {
    write: (batch, done) => this.#start({ kind: 'batch', apply: () => this.#apply(batch), done }),
    range: (gte, lte, limit, reverse) => Promise.resolve(this.#inside(gte, lte, reverse).slice(0, limit)),
    page: (gte, lte, maxBytes) => Promise.resolve(takeUpToBytes(this.#inside(gte, lte, false), maxBytes)),
    keys: (gte, lte, limit) => {
      const inside = this.#inside(gte, lte, false);
      return Promise.resolve(inside.slice(0, limit).map(({ key }) => key));
    },
    reclaim: () => {},
    close: () => Promise.resolve(),
  };

  readonly fileEngine: FileEngine = {
    read: (name) => Promise.resolve(this.files.get(name) ?? null),
    readPart: (name, offset, length) =>
      Promise.resolve(this.files.get(name)?.slice(offset, offset + length) ?? null),
    replace: (name, content) => {
      this.files.set(name, content.slice());
      return Promise.resolve();
    },
    overwrite: (name, offset, content, done) => {
      this.#start({ kind: 'file', apply: () => this.overwriteNow(name, offset, content), done });
    },
    remove: (name) => {
      this.files.delete(name);
      return Promise.resolve();
    },
  };

  readonly directory: SnapshotFilesOptions['directory'] = {
    files: this.fileEngine,
    list: () => Promise.resolve([...this.files.keys()]),
  };

  complete(kind: Pending['kind'], error: Error | null = null): boolean {
    const at = this.pending.findIndex((each) => each.kind === kind);
    const [operation] = at < 0 ? [] : this.pending.splice(at, 1);
    if (operation === undefined) return false;
    if (error === null) operation.apply();
    operation.done(error);
    return true;
  }

  /** Returns an independent copy without pending operations. */
  clone(): MemoryDisk {
    const disk = new MemoryDisk();
    disk.instant = true;
    for (const { key, value } of this.records.values()) disk.put(key, value);
    for (const [name, content] of this.files) disk.files.set(name, Uint8Array.from(content));
    return disk;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const record = { key: Uint8Array.from(key), value: Uint8Array.from(value) };
    this.records.set(Buffer.from(key).toString('hex'), record);
  }

  delete(key: Uint8Array): void {
    this.records.delete(Buffer.from(key).toString('hex'));
  }

  overwriteNow(name: string, offset: number, content: Uint8Array): void {
    const old = this.files.get(name) ?? new Uint8Array(0);
    const file = new Uint8Array(Math.max(old.length, offset + content.length));
    file.set(old);
    file.set(content, offset);
    this.files.set(name, file);
  }

  #inside(gte: Uint8Array, lte: Uint8Array, reverse: boolean): readonly EngineRecord[] {
    return [...this.records.values()]
      .filter(({ key }) => Buffer.compare(key, gte) >= 0 && Buffer.compare(key, lte) <= 0)
      .toSorted((a, b) => Buffer.compare(a.key, b.key) * (reverse ? -1 : 1));
  }

  #start(operation: Pending): void {
    if (!this.instant) {
      this.pending.push(operation);
      return;
    }
    operation.apply();
    setImmediate(() => operation.done(null));
  }

  #apply(batch: EngineBatch): void {
    for (const key of batch.deletes) this.delete(key);
    for (const { key, value } of batch.puts) this.put(key, value);
  }
}

/** Runs everything that is queued for this turn of the event loop. */
export function turn(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}
