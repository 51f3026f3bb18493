/**
 * Reads log entries that are no longer in memory from disk, when the Raft core requests them. Reads of
 * entries for a peer pause while clients need the node.
 */
import type { LogFetch } from '../../raft/contract/io.ts';
import type { LogStore } from '../../storage/index.ts';
import type { LoopEvent } from '../runtime/contract/loop-types.ts';
import type { HostClock } from '../runtime/host/node-host.ts';
import type { TransferPacer } from '../scheduling/transfer-pacer.ts';

export interface LogFetcherOptions {
  readonly log: Pick<LogStore, 'read'>;
  readonly clock: HostClock;
  readonly pacer: TransferPacer;
  readonly post: (event: LoopEvent) => void;
  readonly failed: (error: Error) => void;
}

export class LogFetcher {
  readonly #options: LogFetcherOptions;
  #isHalted = false;

  constructor(options: LogFetcherOptions) {
    this.#options = options;
  }

  /** Starts no further reads and drops the results of running ones, so that the log may be closed. */
  halt(): void {
    this.#isHalted = true;
  }

  begin(fetch: LogFetch): void {
    const { clock, pacer } = this.#options;
    const waitMs = fetch.purpose === 'peer' ? pacer.peerWaitMs(fetch.maxBytes) : 0;
    if (waitMs < 1) this.#read(fetch);
    else clock.schedule(waitMs, () => this.#read(fetch));
  }

  #read({ fetch, from, to, maxBytes }: LogFetch): void {
    if (this.#isHalted) return;
    const { log, post, failed } = this.#options;
    log.read(from, to, maxBytes, (error, entries) => {
      if (this.#isHalted) return;
      if (error !== null) return failed(error);
      post({ type: 'fetched', fetch, entries });
    });
  }
}
