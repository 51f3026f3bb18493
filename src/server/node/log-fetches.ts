/**
 * Reads log entries that are no longer in memory from disk, when the Raft core requests them. Reads of entries for a
 * peer are rate-limited by `BackgroundPace`.
 */
import { entryBytes } from '../../raft/log/entry-tail.ts';
import type { Fetch } from '../../raft/contract/io.ts';
import type { LogStore } from '../../storage/index.ts';
import type { BackgroundPace } from '../contract/background-pace.ts';
import type { HostClock } from '../contract/host.ts';
import type { LoopEvent } from '../contract/loop-io.ts';

export interface LogFetchesOptions {
  readonly log: Pick<LogStore, 'read'>;
  readonly clock: HostClock;
  readonly pace: BackgroundPace;
  readonly post: (event: LoopEvent) => void;
  readonly failed: (error: Error) => void;
}

export class LogFetches {
  readonly #options: LogFetchesOptions;
  #isHalted = false;

  constructor(options: LogFetchesOptions) {
    this.#options = options;
  }

  /** Starts no further reads and drops the results of running ones, so that the log may be closed. */
  halt(): void {
    this.#isHalted = true;
  }

  begin(fetch: Fetch): void {
    const { clock, pace } = this.#options;
    const waitMs = fetch.purpose === 'peer' ? pace.waitMs() : 0;
    if (waitMs < 1) this.#read(fetch);
    else clock.schedule(waitMs, () => this.#read(fetch));
  }

  #read({ fetch, purpose, from, to, bytesMax }: Fetch): void {
    if (this.#isHalted) return;
    const { log, pace, post, failed } = this.#options;
    log.read(from, to, bytesMax, (error, entries) => {
      if (this.#isHalted) return;
      if (error !== null) return failed(error);
      if (purpose === 'peer') pace.sent(entries.reduce((bytes, entry) => bytes + entryBytes(entry), 0));
      post({ type: 'fetched', fetch, entries });
    });
  }
}
