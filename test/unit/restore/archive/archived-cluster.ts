/** A log with its state machine, and the real archiver, which copies that log to a directory in memory. */
import { ALL_IN_MEMORY, createStateMachine, type Operation } from '../../../../src/kv/index.ts';
import type { Entry } from '../../../../src/raft/contract/entry.ts';
import { archiveFileName, filterFilesByKind } from '../../../../src/restore/archive/archive-directory.ts';
import { findRanges, readCatalog } from '../../../../src/restore/archive/catalog.ts';
import { type ArchiverEvent, LogArchiver } from '../../../../src/restore/archive/log-archiver.ts';
import { loadRestorePoint, type RestoreTarget } from '../../../../src/restore/archive/restore-point.ts';
import { encodeChunks } from '../../../../src/server/maintenance/snapshots/chunks.ts';
import { applyEntry } from '../../../../src/server/maintenance/snapshots/restore.ts';
import { encodeLogPage, pageEndPosition } from '../../../../src/server/recovery/log-page.ts';
import type { SnapshotManifest } from '../../../../src/storage/index.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { encodeEnvelope } from '../../../../src/wire/log/envelope.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { MemoryArchiveDirectory } from '../../../simulator/disk/memory-archive-directory.ts';
import { ALL, put, request, Store } from '../../kv/store.ts';
import { idAt, metadataAt } from '../../storage/snapshot-calls.ts';

export class LogOfCluster {
  readonly machine = createStateMachine();
  readonly entries: Entry[] = [];
  readonly clusterId: string;
  /** The last compacted index. */
  base = 0;

  constructor(clusterId = 'a'.repeat(32), termId = 1) {
    this.clusterId = clusterId;
    this.#append({ kind: 'noop', index: 1, term: 1, termId });
  }

  /** Commits one entry, and returns the revision after it. */
  commit(clusterTimeMs: number, ...operations: readonly Operation[]): number {
    const requests = operations.map((each) => ({
      ...request(each),
      credential: '',
      operation: encodeOperation(each),
    }));
    const data = encodeEnvelope(clusterTimeMs, requests);
    this.#append({ kind: 'command', index: this.entries.length + 1, term: 1, data });
    return this.machine.revision;
  }

  put(key: string): number {
    return this.commit(0, put(key, 'value'));
  }

  #append(entry: Entry): void {
    this.entries.push(entry);
    applyEntry(this.machine, entry);
  }

  positionAt(index: number): ReturnType<typeof pageEndPosition> {
    const after = { clusterId: this.clusterId, index: 0, term: 0, termId: 0 };
    return pageEndPosition({ after, entries: this.entries.slice(0, index) });
  }
}

export class ArchivedCluster {
  log = new LogOfCluster();
  readonly dir = new MemoryArchiveDirectory();
  readonly events: ArchiverEvent[] = [];
  readonly warnings: string[] = [];
  readonly progress: string[] = [];
  /** The monotonic time, and the time of day. */
  nowMs = 1_000_000;
  clockErrorMs = 0;
  archiver = this.#createArchiver();

  /** Returns a cluster whose archive has its first snapshot. */
  static async start(): Promise<ArchivedCluster> {
    const cluster = new ArchivedCluster();
    await cluster.run(2);
    return cluster;
  }

  /** Runs the archiver for some steps, one per second. */
  async run(steps = 1): Promise<void> {
    for (let step = 0; step < steps; step += 1) {
      this.nowMs += 1_000;
      await this.archiver.step();
    }
  }

  /** Writes the keys, and closes the log file that has them. */
  async archiveInFile(...keys: readonly string[]): Promise<void> {
    for (const key of keys) {
      this.log.put(key);
      await this.run();
    }
    await this.archiver.close();
  }

  killJob(): void {
    this.archiver = this.#createArchiver();
  }

  get logFiles(): readonly string[] {
    return filterFilesByKind([...this.dir.files.keys()], 'log', 'log.open');
  }

  saveSnapshot(): SnapshotManifest {
    const { machine, clusterId, entries } = this.log;
    const { index, termId } = this.log.positionAt(entries.length);
    const capture = machine.capture();
    const chunks: Uint8Array[] = [];
    for (const chunk of encodeChunks(capture.pages(), 1_024)) {
      if (chunk !== null) chunks.push(Buffer.from(chunk));
    }
    capture.release();
    const facts = { clusterId, revision: machine.revision, digest: machine.digest(), bytes: 1, chunks: [] };
    const terms = [{ from: 1, term: 1, id: termId }];
    const manifest = { ...metadataAt({ index, term: 1 }), ...facts, terms, id: idAt(index) };
    this.nowMs += 1;
    this.dir.snapshots.set(archiveFileName('snapshot', this.nowMs), { manifest, chunks });
    return manifest;
  }

  /** Returns the ranges as `from-to` in revisions, and the corruption. */
  async verify(): Promise<{ readonly ranges: readonly string[]; readonly corruption: readonly string[] }> {
    const catalog = await readCatalog(this.dir, { check: 'every byte' });
    const ranges = findRanges(catalog).map(({ first, lastRevision }) => `${first.revision}-${lastRevision}`);
    return { ranges, corruption: catalog.corruption.map(({ error }) => error.message) };
  }

  /** Returns the restored keys, separated by spaces. A number is a revision. */
  async restore(wanted: RestoreTarget | number, snapshot?: string, history?: string): Promise<string> {
    const target: RestoreTarget =
      typeof wanted === 'number' ? { type: 'revision', revision: wanted } : wanted;
    const progress = (line: string): void => void this.progress.push(line);
    const state = { stateLimits: undefined, newMemory: () => ALL_IN_MEMORY, progress };
    const warn = (message: string): void => void this.warnings.push(message);
    const { machine } = await loadRestorePoint(this.dir, { target, state, snapshot, history, warn });
    return new Store(machine).keys(ALL).join(' ');
  }

  #createArchiver(): LogArchiver {
    return new LogArchiver({
      dir: this.dir,
      fileLimits: { maxAgeMs: 60_000, maxBytes: 1 << 20 },
      maxTimeoutMs: 1_000,
      maxSnapshotPauseMs: 3_600_000,
      findNodes: async () => ['n1'],
      fetchPage: async (_node, after) => {
        const { base, entries, machine } = this.log;
        if (after < base) throw new QuorateError('COMPACTED', 'compacted');
        if (after > entries.length) throw new QuorateError('FUTURE_REVISION', 'not committed');
        const page = { after: this.log.positionAt(after), entries: entries.slice(after) };
        return encodeLogPage({ ...page, currentRevision: machine.revision, receivedAtMs: 0 });
      },
      saveSnapshot: async () => this.saveSnapshot(),
      now: () => this.nowMs,
      timeOfDayMs: () => this.nowMs + this.clockErrorMs,
      report: (event) => void this.events.push(event),
    });
  }
}
