/**
 * Limits the memory that clients use in the node, over WebSocket and HTTP: answers that they have not read yet,
 * messages that are queued for them, and requests that have arrived only in part. A slow connection is normal, so each
 * client may hold some mebibytes for minutes. Ten thousand such clients would use up all memory, so there is also a
 * total limit. Answers to reads may fill half of the total limit (the read budget):
 *
 *   condition                                     effect
 *   less than half of the read budget is used     no read waits
 *   a caller holds more than its weight times     its reads wait until clients have read some answers. Clients that
 *   the free part of the read budget              make no progress for STALLED_MS are disconnected
 *   incomplete requests use half of the limit     clients are disconnected, the oldest incomplete request first
 *   the whole limit is used                       clients are disconnected, the one that has stalled longest first
 */
import { type Caller, type CallerWeights, weightOf } from '../../kv/contract/caller.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { Cancel } from '../../transport/index.ts';
import type { HostClock } from '../contract/host.ts';
import type { AnswerMemory } from '../contract/loop-io.ts';

/**
 * When a memory limit is exceeded, clients are disconnected until usage has fallen to this fraction of the limit.
 * Finding the slowest clients scans all clients, so the margin keeps that scan rare.
 */
const SHARE_LEFT = 7 / 8;
/**
 * The fraction of the client memory limit that answers to reads may use. The rest is for data that cannot be delayed:
 * results of writes, and incoming requests.
 */
const SHARE_FOR_READS = 1 / 2;
const SHARE_FOR_REQUESTS = 1 / 2;
/**
 * While reads wait for memory, a client that makes no progress for this long is disconnected. The time is long because
 * progress is visible only when a whole frame was sent, which takes many seconds on a slow, shared link.
 */
const STALLED_MS = 30_000;
const LOOK_EVERY_MS = 1_000;

/** The memory used by unread answers, summed over all connections of one caller (client identity). */
interface CallerShare {
  readonly caller: Caller;
  readonly weight: number;
  clients: number;
  bytes: number;
}

/** What a client's memory is used for: answers that it has not read yet, or requests that have arrived only in part. */
type Use = 'answers' | 'requests';

/** The memory that one client holds, either for its answers or for its incomplete requests. */
export class Held {
  readonly share: CallerShare;
  readonly disconnect: () => void;
  readonly use: Use;
  sentBytes = 0;
  waitingBytes = 0;
  /**
   * When the client last made progress. If this object counts answers, progress means that the socket's send buffer
   * shrank or was empty. If it counts requests, progress means that a whole request arrived; single bytes do not count.
   */
  movedAt: Millis;
  isOpen = true;

  constructor(share: CallerShare, movedAt: Millis, disconnect: () => void, use: Use) {
    this.share = share;
    this.movedAt = movedAt;
    this.disconnect = disconnect;
    this.use = use;
  }

  get bytes(): number {
    return this.sentBytes + this.waitingBytes;
  }
}

interface ClientMemoryParts {
  readonly bytesMax: number;
  readonly clock: Pick<HostClock, 'now' | 'schedule'>;
  readonly hasRoomAgain: () => void;
  readonly weights?: CallerWeights | undefined;
}

export class ClientMemory implements AnswerMemory {
  readonly #bytesMax: number;
  readonly #clock: Pick<HostClock, 'now' | 'schedule'>;
  readonly #hasRoomAgain: () => void;
  readonly #weights: CallerWeights | undefined;
  readonly #clients = new Set<Held>();
  readonly #shares = new Map<Caller, CallerShare>();
  #answerBytes = 0;
  #requestBytes = 0;
  /** The size of answers that were created in this event-loop turn and are not sent yet. */
  #comingBytes = 0;
  /** True while a read is waiting for memory for its answer. */
  #isWaitedFor = false;
  #cancelLook: Cancel | null = null;

  /** `hasRoomAgain` is called when memory may have become free after a read had to wait for it. */
  constructor({ bytesMax, clock, hasRoomAgain, weights }: ClientMemoryParts) {
    this.#weights = weights;
    this.#bytesMax = bytesMax;
    this.#clock = clock;
    this.#hasRoomAgain = hasRoomAgain;
  }

  /**
   * Registers a client. `disconnect` is called if the client must be dropped to free memory, but never after `closed`.
   */
  opened(caller: Caller, disconnect: () => void, use: Use = 'answers'): Held {
    let share = this.#shares.get(caller);
    if (share === undefined) {
      share = { caller, weight: weightOf(this.#weights, caller), clients: 0, bytes: 0 };
      this.#shares.set(caller, share);
    }
    share.clients += 1;
    const held = new Held(share, this.#clock.now(), disconnect, use);
    this.#clients.add(held);
    return held;
  }

  closed(held: Held): void {
    if (!held.isOpen) return;
    this.holds(held, 0, 0);
    held.isOpen = false;
    this.#clients.delete(held);
    held.share.clients -= 1;
    if (held.share.clients === 0) this.#shares.delete(held.share.caller);
    if (this.#clients.size > 0) return;
    this.#cancelLook?.();
    this.#cancelLook = null;
  }

  /** Sets the memory that a client holds now: `sentBytes` in its socket's send buffer, and `waitingBytes` elsewhere. */
  holds(held: Held, sentBytes: number, waitingBytes = held.waitingBytes): void {
    if (!held.isOpen) return;
    const change = sentBytes + waitingBytes - held.bytes;
    const moves =
      held.use === 'requests'
        ? held.bytes === 0 || change < 0
        : held.sentBytes === 0 || sentBytes < held.sentBytes;
    if (moves) held.movedAt = this.#clock.now();
    if (held.use === 'requests') this.#requestBytes += change;
    else {
      this.#answerBytes += change;
      held.share.bytes += change;
    }
    held.sentBytes = sentBytes;
    held.waitingBytes = waitingBytes;
    if (change < 0) this.#tellWaiting();
  }

  /** Sets how many bytes of an incomplete request are buffered (0 when it is complete), and enforces the limits. */
  receives(held: Held, bytes: number): void {
    this.holds(held, 0, bytes);
    const bytesMax = this.#bytesMax * SHARE_FOR_REQUESTS;
    if (this.#requestBytes > bytesMax)
      this.#disconnectWhile(() => this.#requestBytes > bytesMax * SHARE_LEFT, 'requests');
    this.makeRoom();
  }

  /** Disconnects the slowest clients while all clients together hold more memory than `#bytesMax`. */
  makeRoom(): void {
    if (this.#allBytes <= this.#bytesMax) return;
    this.#disconnectWhile(() => this.#allBytes > this.#bytesMax * SHARE_LEFT);
  }

  get #allBytes(): number {
    return this.#answerBytes + this.#requestBytes;
  }

  /**
   * Returns true if there is memory to answer a read of this caller. If not, its reads must wait for `hasRoomAgain`.
   */
  hasRoomFor(caller: Caller): boolean {
    const left = this.#bytesMax * SHARE_FOR_READS - this.#answerBytes - this.#comingBytes;
    if (left > this.#answerBytes) return true;
    const share = this.#shares.get(caller);
    if (left > 0 && (share === undefined || share.bytes <= share.weight * left)) return true;
    this.#isWaitedFor = true;
    this.#lookLater();
    return false;
  }

  willSend(bytes: number): void {
    this.#comingBytes += bytes;
  }

  /**
   * Releases the memory that `willSend` has reserved. Call it at the end of an event-loop turn, after `holds` has
   * accounted for all answers of the turn.
   */
  flushed(): void {
    if (this.#comingBytes === 0) return;
    this.#comingBytes = 0;
    this.#tellWaiting();
  }

  #tellWaiting(): void {
    if (!this.#isWaitedFor) return;
    this.#isWaitedFor = false;
    this.#hasRoomAgain();
  }

  #lookLater(): void {
    this.#cancelLook ??= this.#clock.schedule(LOOK_EVERY_MS, () => {
      this.#cancelLook = null;
      if (!this.#isWaitedFor) return;
      const stalledSince = this.#clock.now() - STALLED_MS;
      this.#disconnectWhile(({ movedAt }) => movedAt <= stalledSince, 'answers');
      if (this.#isWaitedFor) this.#lookLater();
    });
  }

  /**
   * Disconnects clients while `isNeeded` returns true, beginning with the client that has stalled longest. With `use`,
   * only clients that hold memory for that purpose are considered.
   */
  #disconnectWhile(isNeeded: (next: Held) => boolean, use: Use | null = null): void {
    const holding = [...this.#clients].filter((held) => held.bytes > 0 && (use ?? held.use) === held.use);
    for (const held of holding.toSorted((one, other) => one.movedAt - other.movedAt)) {
      if (!isNeeded(held)) return;
      this.closed(held);
      held.disconnect();
    }
  }
}
