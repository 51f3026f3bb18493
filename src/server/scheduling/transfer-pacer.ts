/**
 * Gives backups and transfers to peers the time that clients leave free. A lane cannot do that, because it
 * divides only the event loop, and a transfer also occupies the disk, the network and its receiver. So
 * transfers are paused as bulk principals are (bulk-client-throttle.ts): they run for a slice, and then wait
 * for as long as clients need the node.
 *
 *   requests of clients        transfers run for
 *   none                       all of the time
 *   20 per second              94 %
 *   240 per second or more     29 %
 */
import type { Clock, Millis } from '../../base/clock.ts';

const SLICE_MS = 8;
/** Shorter than the delay that the receiver of a snapshot takes for a congested link (transfer-parts.ts). */
export const MAX_PAUSE_MS = 20;
/**
 * A little more than an idle cluster needs for a write, so that one write after another earns the longest
 * pause.
 */
const PAUSE_MS_PER_REQUEST = 3;
const WRITTEN_BYTES_PER_PAUSE_MS = 16 * 1024;
/** Requests arrive in batches, so the time that they have earned is kept for a few pauses. */
const MAX_OWED_MS = 5 * MAX_PAUSE_MS;
/** A peer gets this many bytes for each written byte even in a pause. Otherwise it might never catch up. */
const PEER_BYTES_PER_WRITTEN_BYTE = 2;
const MAX_PEER_CREDIT_BYTES = 8 * 1024 * 1024;

/** Counters of the work for clients. Only their growth matters. */
export interface ClientLoad {
  readonly requests: number;
  readonly writtenBytes: number;
}

export class TransferPacer {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #load: () => ClientLoad;
  #lastLoad: ClientLoad;
  #owedMs: Millis = 0;
  #peerCreditBytes = 0;
  #pauseMs: Millis = 0;
  #sliceBeginsAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now'>, load: () => ClientLoad) {
    this.#clock = clock;
    this.#load = load;
    this.#lastLoad = load();
  }

  /** True if clients need the node for most of the time. */
  get areClientsBusy(): boolean {
    return this.#pauseMs > SLICE_MS;
  }

  /**
   * Returns how long the next step of a transfer must wait. All transfers of a node pause at the same time.
   */
  waitMs(): Millis {
    const now = this.#clock.now();
    if (now >= this.#sliceBeginsAt + SLICE_MS) {
      this.#countLoad();
      this.#pauseMs = Math.min(MAX_PAUSE_MS, Math.floor(this.#owedMs));
      this.#owedMs -= this.#pauseMs;
      this.#sliceBeginsAt = now + this.#pauseMs;
    }
    return Math.max(0, this.#sliceBeginsAt - now);
  }

  /** Like `waitMs`, for a step that sends `bytes` to a peer that is behind. */
  peerWaitMs(bytes: number): Millis {
    const waitMs = this.waitMs();
    const hasCredit = this.#peerCreditBytes >= bytes;
    this.#peerCreditBytes = Math.max(-MAX_PEER_CREDIT_BYTES, this.#peerCreditBytes - bytes);
    return hasCredit ? 0 : waitMs;
  }

  #countLoad(): void {
    const load = this.#load();
    const requests = Math.max(0, load.requests - this.#lastLoad.requests);
    const bytes = load.writtenBytes - this.#lastLoad.writtenBytes;
    this.#lastLoad = load;
    const earnedMs = PAUSE_MS_PER_REQUEST * requests + bytes / WRITTEN_BYTES_PER_PAUSE_MS;
    this.#owedMs = Math.min(MAX_OWED_MS, this.#owedMs + earnedMs);
    const creditBytes = this.#peerCreditBytes + PEER_BYTES_PER_WRITTEN_BYTE * bytes;
    this.#peerCreditBytes = Math.min(MAX_PEER_CREDIT_BYTES, creditBytes);
  }
}
