/** Carries out the Raft core's writes and reads of the log, and turns their results into events. */
import type { Millis } from '../../base/clock.ts';
import type { LogFetch, LogWrite } from '../../raft/contract/io.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import type { RaftStatus } from '../../raft/status.ts';
import type { LogStore } from '../../storage/index.ts';
import type { LoopEvent } from '../contract/loop-types.ts';
import type { HostClock } from '../host/node-host.ts';
import type { IncidentLog } from '../metrics/incident-log.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';

interface RaftStorageParts {
  readonly log: LogStore;
  readonly clock: HostClock;
  readonly meters: NodeMetrics;
  readonly incidents: IncidentLog;
  readonly post: (event: LoopEvent) => void;
  readonly failed: (error: unknown) => void;
}

export class RaftStorage {
  readonly #parts: RaftStorageParts;
  #writing: Promise<void> = Promise.resolve();
  /** When the unfinished write began; null if there is none. */
  #writeBegunAt: Millis | null = null;
  /** The commit index in the last write. */
  #commitHint: LogIndex;
  #isHalted = false;

  constructor(parts: RaftStorageParts) {
    this.#parts = parts;
    this.#commitHint = parts.log.recovered.commitHint;
  }

  /** How long the unfinished write has lasted; 0 if there is none. */
  get writingMs(): Millis {
    return this.#writeBegunAt === null ? 0 : this.#parts.clock.now() - this.#writeBegunAt;
  }

  /** Resolves when the last write has finished. */
  get idle(): Promise<void> {
    return this.#writing;
  }

  /** Starts a write. Once it is synced, a `persisted` event tells the Raft core that it is durable. */
  persist(write: LogWrite): void {
    const { log, clock, meters, incidents, post, failed } = this.#parts;
    const written = Promise.withResolvers<void>();
    this.#writing = written.promise;
    this.#commitHint = write.commitHint;
    const begunAt = clock.now();
    this.#writeBegunAt = begunAt;
    const before = meters.stages.enter('persist');
    log.write(write, (error) => {
      written.resolve();
      this.#writeBegunAt = null;
      if (error !== null) return failed(error);
      const now = clock.now();
      meters.recordLogWrite(now - begunAt, now);
      incidents.recordSecond('slow-sync', now, { lastedMs: now - begunAt });
      post({ type: 'persisted', through: write.seq });
    });
    meters.stages.enter(before);
  }

  /** Reads entries that are no longer in memory. Does nothing after `halt`, when the log may be closed. */
  fetch({ fetch, from, to, maxBytes }: LogFetch): void {
    if (this.#isHalted) return;
    const { log, post, failed } = this.#parts;
    log.read(from, to, maxBytes, (error, entries) => {
      if (this.#isHalted) return;
      if (error !== null) return failed(error);
      post({ type: 'fetched', fetch, entries });
    });
  }

  halt(): void {
    this.#isHalted = true;
  }

  /**
   * Stores the commit index of a halted core, so that the next start knows that the last entries were
   * committed, and notices a leader that lacks them. A failure to store it loses nothing else, and is
   * ignored.
   */
  async storeCommitIndex({ term, durableTerm, durableIndex, commitIndex }: RaftStatus): Promise<void> {
    await this.#writing;
    const commitHint = Math.min(commitIndex, durableIndex);
    if (durableTerm !== term || commitHint <= this.#commitHint) return;
    this.#writing = new Promise((resolve) => {
      const write = { seq: 0, hardState: null, truncateFrom: null, append: [], commitHint };
      this.#parts.log.write(write, () => resolve());
    });
    await this.#writing;
  }
}
