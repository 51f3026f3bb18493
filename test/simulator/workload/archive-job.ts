/**
 * `quorate snapshot save --every --keep --log`, with the product's archiver on a directory in memory. The job
 * is killed now and then, stays away until nodes have compacted their logs, and has writes that fail halfway.
 */
import { EventEmitter } from 'node:events';

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import type { LogIndex } from '../../../src/raft/index.ts';
import { archiveFileName } from '../../../src/restore/archive/archive-directory.ts';
import { LogArchiver } from '../../../src/restore/archive/log-archiver.ts';
import { deleteOldFiles } from '../../../src/restore/archive/retention.ts';
import { READ_BARRIER } from '../../../src/server/admin/read-barrier.ts';
import type { NodeRuntime } from '../../../src/server/node/node-runtime.ts';
import { readLogPage } from '../../../src/server/protocols/http/serve-log.ts';
import { encodeLogPage, type LogPage } from '../../../src/server/recovery/log-page.ts';
import type { SnapshotManifest } from '../../../src/storage/index.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { MemoryArchiveDirectory, type MemorySnapshot } from '../disk/memory-archive-directory.ts';
import type { SimulatedNode } from '../node/simulated-node.ts';
import { NodeCaller } from './adapters/node-caller.ts';
import type { IncomingRequest } from './adapters/protocol.ts';
import type { ClientContext } from './recording/simulated-client.ts';

/** Files and pages are small, so that a run has many of them, and pages that are not current. */
const FILE_LIMITS = { maxAgeMs: 3_000, maxBytes: 8_192 };
const PAGE_SIZES = [
  { pageBytes: 2_048, pieceBytes: 512 },
  { pageBytes: 1 << 20, pieceBytes: 1 << 16 },
];
const TIMEOUT_MS = 1_000;
const SNAPSHOT_TIMEOUT_MS = 3_000;
/** The chances for each step of the archiver, and for each change of the directory. */
const PERCENT = { kill: 2, scheduledSnapshot: 4, failedWrite: 2 };
const AWAY_MS = [0, 100, 1_000, 5_000];

export interface ArchiveJobDeps {
  /** The machine that the job runs on. */
  readonly host: string;
  readonly world: ClientContext;
  readonly nodes: readonly SimulatedNode[];
  readonly draws: RandomStream;
  note(this: void, line: () => string): void;
  /** Is called when a node begins to read a page. The function that it returns is called with the page. */
  onRequest(this: void): (page: LogPage) => void;
}

export class ArchiveJob {
  readonly dir = new MemoryArchiveDirectory();
  gapCount = 0;
  readonly #parts: ArchiveJobDeps;
  readonly #caller: NodeCaller;
  readonly #keep: number;
  #hasFaults = true;

  constructor(parts: ArchiveJobDeps) {
    const { host, world, draws } = parts;
    this.#parts = parts;
    this.#caller = new NodeCaller(host, world, draws);
    this.#keep = draws.pick([2, 5, 100, 100]);
    this.dir.randomFailure = () => (this.#isFault(PERCENT.failedWrite) ? draws.pick([0, 0.1, 0.6, 1]) : null);
  }

  start(): void {
    const { kernel } = this.#parts.world;
    kernel.expectMicrotasks();
    this.#run().catch(kernel.fail);
  }

  /** Ends the job's own faults. It keeps running, and must catch up. */
  stop(): void {
    this.#hasFaults = false;
  }

  #isFault(percent: number): boolean {
    return this.#hasFaults && this.#parts.draws.chance(percent);
  }

  async #run(): Promise<never> {
    const { draws, note } = this.#parts;
    for (;;) {
      const archiver = this.#createArchiver();
      while (!this.#isFault(PERCENT.kill)) {
        await this.#caller.sleep(await archiver.step());
        if (this.#isFault(PERCENT.scheduledSnapshot)) await this.#saveSnapshot().catch(ignoreFailure);
      }
      note(() => 'the archive job is killed');
      await this.#caller.sleep(draws.pick(AWAY_MS));
    }
  }

  #createArchiver(): LogArchiver {
    const { world, nodes, note } = this.#parts;
    return new LogArchiver({
      dir: this.dir,
      fileLimits: FILE_LIMITS,
      maxTimeoutMs: TIMEOUT_MS,
      maxSnapshotPauseMs: 2_000,
      findNodes: async () => this.#runningNodes().map(({ id }) => id),
      fetchPage: async (id, after, timeoutMs) => {
        const node = nodes.find((each) => each.id === id);
        if (node === undefined) throw new Error(`there is no node ${id}`);
        return await this.#caller.call(node, timeoutMs, (arrival) => this.#servePage(node, arrival, after));
      },
      saveSnapshot: () => this.#saveSnapshot(),
      now: () => world.kernel.now(),
      timeOfDayMs: () => Math.floor(world.kernel.now()),
      report: (event) => {
        if (event.type === 'gap') this.gapCount += 1;
        note(() => `the archive job reports: ${event.type} ${'error' in event ? event.error.message : ''}`);
      },
    });
  }

  /** Returns the nodes that would answer a request for their status, beginning with a random one. */
  #runningNodes(): readonly SimulatedNode[] {
    const { nodes, draws } = this.#parts;
    const first = draws.below(nodes.length);
    return [...nodes.slice(first), ...nodes.slice(0, first)].filter(({ isRunning }) => isRunning);
  }

  async #servePage(node: SimulatedNode, arrival: IncomingRequest, after: LogIndex): Promise<Uint8Array> {
    const { draws, onRequest } = this.#parts;
    const onPage = onRequest();
    const page = await readLogPage(
      {
        catchUp: () => catchUp(arrival),
        readLog: async (...range) => await runtimeOf(node).readLog(...range),
      },
      { after, timeoutMs: arrival.timeoutMs, ...draws.pick(PAGE_SIZES) },
      arrival.nextTurn,
    );
    onPage(page);
    return encodeLogPage(page);
  }

  async #saveSnapshot(): Promise<SnapshotManifest> {
    const newest = archiveFileName('snapshot', Math.floor(this.#parts.world.kernel.now()));
    for (const node of this.#runningNodes()) {
      const snapshot = await this.#caller
        .call(node, SNAPSHOT_TIMEOUT_MS, (arrival) => serveSnapshot(node, arrival))
        .catch(ignoreFailure);
      if (snapshot === null) continue;
      this.dir.snapshots.set(newest, snapshot);
      this.#parts.note(() => `the archive job saves snapshot ${snapshot.manifest.id} of ${node.id}`);
      await deleteOldFiles(this.dir, { newest, keep: this.#keep, unfinishedBeforeMs: 0 }).catch(
        ignoreFailure,
      );
      return snapshot.manifest;
    }
    throw new QuorateError('UNAVAILABLE', 'no node has sent a snapshot');
  }
}

async function serveSnapshot(node: SimulatedNode, arrival: IncomingRequest): Promise<MemorySnapshot> {
  await catchUp({ ...arrival, timeoutMs: TIMEOUT_MS });
  const { snapshots, machine } = runtimeOf(node);
  const snapshot = await snapshots.take(machine.appliedIndex, arrival.principal);
  const { manifest } = snapshot;
  try {
    const chunks: Uint8Array[] = [];
    for (const chunk of manifest.chunks.keys()) chunks.push(await snapshot.read(chunk));
    return { manifest, chunks };
  } finally {
    snapshot.release();
  }
}

async function catchUp({ node, principal, address, timeoutMs }: IncomingRequest): Promise<number> {
  const client = node.httpClient({ principal, credential: '', address }, new EventEmitter());
  return (await client.read({ ...READ_BARRIER, timeoutMs })).revision;
}

function runtimeOf({ running, id }: SimulatedNode): NodeRuntime {
  const runtime = running?.runtime ?? null;
  if (runtime === null) throw new QuorateError('UNAVAILABLE', `${id} does not serve`);
  return runtime;
}

function ignoreFailure(error: unknown): null {
  if (!QuorateError.is(error)) throw error;
  return null;
}
