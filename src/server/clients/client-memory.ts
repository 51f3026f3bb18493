/**
 * Limits the memory that clients use in the node, over WebSocket and HTTP: answers that they have not read yet,
 * messages that are queued for them, and their requests and open calls. A slow connection is normal, so each
 * client may hold some mebibytes for minutes. Ten thousand such clients would use up all memory, so there is also a
 * total limit. Answers to reads may fill half of the total limit (the read budget):
 *
 *   condition                                     effect
 *   less than half of the read budget is used     no read waits
 *   a caller holds more than its weight times     its reads wait until clients have read some answers. Clients that
 *   the free part of the read budget              make no progress for STALLED_MS are disconnected
 *   requests use half of the limit                the caller that holds most for requests loses its largest connection
 *   the whole limit is used                       the caller that holds most for answers loses the connection that has
 *                                                 stalled longest
 *
 * In both cases, connections without credentials go first. So they cannot make a node disconnect any other client.
 */
import type { Caller, CallerWeights } from '../../kv/contract/caller.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { Cancel } from '../../transport/index.ts';
import type { HostClock } from '../contract/host.ts';
import type { AnswerMemory } from '../contract/loop-io.ts';
import { type Account, Budget } from '../scheduling/budget.ts';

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

/** What a client's memory is used for: answers that it has not read yet, or its requests and open calls. */
type Use = 'answers' | 'requests';

/** The memory that one client holds, either for its answers or for its requests. */
export class Held {
  readonly account: Account;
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

  constructor(account: Account, movedAt: Millis, disconnect: () => void, use: Use) {
    this.account = account;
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
  readonly #clients = new Set<Held>();
  /** A principal may hold as much for answers as is free. Its share of `requests` is not limited here. */
  readonly #pools: Readonly<Record<Use, Budget>>;
  /** The size of answers that were created in this event-loop turn and are not sent yet. */
  #comingBytes = 0;
  /** True while a read is waiting for memory for its answer. */
  #isWaitedFor = false;
  #cancelLook: Cancel | null = null;

  /** `hasRoomAgain` is called when memory may have become free after a read had to wait for it. */
  constructor({ bytesMax, clock, hasRoomAgain, weights }: ClientMemoryParts) {
    this.#pools = { answers: new Budget(1, weights), requests: new Budget(1, weights) };
    this.#bytesMax = bytesMax;
    this.#clock = clock;
    this.#hasRoomAgain = hasRoomAgain;
  }

  /**
   * Registers a client. `disconnect` is called if the client must be dropped to free memory, but never after `closed`.
   * `caller` is null for a connection that has shown no credentials.
   */
  opened(caller: Caller | null, disconnect: () => void, use: Use = 'answers'): Held {
    const held = new Held(this.#pools[use].open(caller), this.#clock.now(), disconnect, use);
    this.#clients.add(held);
    return held;
  }

  closed(held: Held): void {
    if (!held.isOpen) return;
    this.holds(held, 0, 0);
    held.isOpen = false;
    this.#clients.delete(held);
    this.#pools[held.use].close(held.account);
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
    this.#pools[held.use].reserve(held.account, change);
    held.sentBytes = sentBytes;
    held.waitingBytes = waitingBytes;
    if (change < 0) this.#tellWaiting();
  }

  /** Sets how many bytes a client holds for requests, and enforces the limits. */
  receives(held: Held, bytes: number): void {
    this.holds(held, 0, bytes);
    const bytesMax = this.#bytesMax * SHARE_FOR_REQUESTS;
    if (this.#pools.requests.bytes > bytesMax)
      this.#disconnectWhile(() => this.#pools.requests.bytes > bytesMax * SHARE_LEFT, 'requests');
    this.makeRoom();
  }

  /** Disconnects clients while all clients together hold more memory than `#bytesMax`. */
  makeRoom(): void {
    if (this.#allBytes <= this.#bytesMax) return;
    this.#disconnectWhile(() => this.#allBytes > this.#bytesMax * SHARE_LEFT, 'answers');
  }

  get #allBytes(): number {
    return this.#pools.answers.bytes + this.#pools.requests.bytes;
  }

  /**
   * Returns true if there is memory to answer a read of this caller. If not, its reads must wait for `hasRoomAgain`.
   */
  hasRoomFor(caller: Caller): boolean {
    const { answers } = this.#pools;
    const maxBytes = this.#bytesMax * SHARE_FOR_READS - this.#comingBytes;
    if (answers.bytes < maxBytes && answers.exceeded(caller, 0, maxBytes) === null) return true;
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
      for (const held of this.#clients) {
        if (held.use === 'answers' && held.bytes > 0 && held.movedAt <= stalledSince) this.#disconnect(held);
      }
      if (this.#isWaitedFor) this.#lookLater();
    });
  }

  /** Disconnects clients while `isNeeded` returns true, in the order that the table at the top of this file gives. */
  #disconnectWhile(isNeeded: () => boolean, use: Use): void {
    const holding = [...this.#clients].filter(
      (held) => held.bytes > 0 && (held.use === use || held.account.principal === null),
    );
    for (const held of greatestHoldersFirst(holding.toSorted(WITHIN_CALLER[use]))) {
      if (!isNeeded()) return;
      this.#disconnect(held);
    }
  }

  #disconnect(held: Held): void {
    if (!held.isOpen) return;
    this.closed(held);
    held.disconnect();
  }
}

/** The order in which a caller loses its connections. */
const WITHIN_CALLER: Readonly<Record<Use, (one: Held, other: Held) => number>> = {
  requests: (one, other) => other.bytes - one.bytes || one.movedAt - other.movedAt,
  answers: (one, other) => one.movedAt - other.movedAt,
};

/**
 * Orders connections so that each belongs to the caller that holds most, for its weight, once the connections before it
 * are gone. The connections of one caller keep their order.
 */
function greatestHoldersFirst(connections: readonly Held[]): readonly Held[] {
  const totals = new Map<Account, number>();
  const ranked = connections.toReversed().map((held) => {
    const { account } = held;
    const total = (totals.get(account) ?? 0) + held.bytes;
    totals.set(account, total);
    return { held, rank: account.principal === null ? Number.MAX_VALUE : total / account.weight };
  });
  return ranked
    .toReversed()
    .toSorted((one, other) => other.rank - one.rank)
    .map(({ held }) => held);
}
