/**
 * Decodes the WebSocket frames of clients and passes their messages to the node's event loop. Each event-loop turn has
 * a budget of a few milliseconds of work, estimated from the messages and not from the frame size. Frames beyond the
 * budget wait for a later turn, and their sockets are paused meanwhile.
 *
 * Callers (client identities) are served round-robin, regardless of how many connections they have. Within a caller,
 * connections with small frames have a separate queue, so that they do not wait behind large frames.
 */
import { type Caller, type CallerWeights, weightOf } from '../../kv/contract/caller.ts';
import type { Cancel } from '../../transport/index.ts';
import { openClientFrame } from '../../wire/messages/client-codec.ts';
import type { ReceivedMessage } from '../../wire/messages/client-protocol.ts';
import type { FrameLimits } from '../../wire/frames/frame.ts';
import type { OpenFrame } from '../../wire/frames/open-frame.ts';
import type { HostClock } from '../contract/host.ts';
import { BulkPauses } from './bulk-pauses.ts';

/**
 * The decoding budget of one event-loop turn, for `all` callers together and for `each` caller. The unit is one
 * MessagePack value in a frame, which takes about 0.2 µs to decode and another 0.2 µs to handle.
 */
interface Budget {
  readonly all: number;
  readonly each: number;
}
/**
 * The decoding budget per event-loop turn while only one caller is active. The budget per caller (`each`) covers a
 * connection's maximum number of small requests in flight, about 10 ms of work. Decoding them together lets many writes
 * share one log entry. The total budget (`all`) leaves room for a second caller that arrives in the same turn.
 */
const ALONE: Budget = { all: 36 * 1024, each: 26 * 1024 };
/**
 * The decoding budget per event-loop turn while several callers are active. It is smaller than `ALONE`, so that one
 * caller's work cannot delay the other callers for long.
 */
const SHARED: Budget = { all: 8 * 1024, each: 4 * 1024 };
/** A caller counts as active for this many event-loop turns after its last frame. */
const PRESENT_TURNS = 100;

/** A frame up to this size has only a few requests, and waits in a separate queue from larger frames. */
const SMALL_BYTES = 4 * 1024;

/** A connection as a source of frames. */
export interface FrameSource {
  readonly caller: Caller;
  receive(messages: readonly ReceivedMessage[]): void;
  condemn(reason: string): void;
  /** Reports how many received bytes wait to be decoded. The socket must stay paused until this is called with 0. */
  waits(bytes: number): void;
}

/** The frames of one connection that are not completely decoded, and their total size. */
interface Backlog {
  readonly frames: OpenFrame<ReceivedMessage>[];
  bytes: number;
}

/**
 * The connections of one caller that have undecoded frames. Each map is a round-robin queue: its first connection is
 * served next.
 */
interface CallerQueues {
  readonly small: Map<FrameSource, Backlog>;
  readonly others: Map<FrameSource, Backlog>;
}

export class FrameIntake {
  readonly pauses: BulkPauses;
  readonly #limits: FrameLimits;
  readonly #clock: HostClock;
  readonly #weights: CallerWeights | undefined;
  #turn = 0;
  /** The active callers, each with the number of the event-loop turn of its last frame; the least recent first. */
  readonly #present = new Map<Caller, number>();
  #budget = ALONE;
  #spentByAll = 0;
  #spent = new Map<Caller, number>();
  /** The callers that have undecoded frames, in round-robin order: the first caller is served next. */
  readonly #byCaller = new Map<Caller, CallerQueues>();
  #cancelNext: Cancel | null = null;
  /** When the decoding of waiting frames (`#next`) was last scheduled. Used to measure how long a backlog lasts. */
  #scheduledAt = 0;

  constructor(limits: FrameLimits, clock: HostClock, weights?: CallerWeights) {
    this.pauses = new BulkPauses(clock, weights);
    this.#limits = limits;
    this.#clock = clock;
    this.#weights = weights;
  }

  /** True if more than one caller (client identity) has sent frames recently. */
  get isShared(): boolean {
    return this.#budget === SHARED;
  }

  receive(source: FrameSource, data: Uint8Array): void {
    const opened = openClientFrame(data, this.#limits);
    if (!opened.ok) return this.#condemn(source, opened.reason);
    this.noteActive(source.caller);
    const queues = this.#byCaller.get(source.caller);
    const waiting = queues?.small.get(source) ?? queues?.others.get(source);
    if (waiting !== undefined) {
      waiting.frames.push(opened.value);
      waiting.bytes += data.length;
      return source.waits(waiting.bytes);
    }
    const backlog = { frames: [opened.value], bytes: data.length };
    const isRead = this.#hasRoomFor(source.caller);
    if (isRead) this.#read(source, backlog);
    if (backlog.frames.length === 0) return;
    source.waits(data.length);
    const { small, others } = queues ?? this.#newQueues(source.caller);
    (data.length <= SMALL_BYTES && !isRead ? small : others).set(source, backlog);
    this.#scheduleNext();
  }

  /** Records that a caller has sent requests. */
  noteActive(caller: Caller): void {
    this.#notePresent(caller);
    this.pauses.noteFrame(caller);
  }

  readonly #scheduleNext = (): void => {
    if (this.#cancelNext !== null) return;
    this.#scheduledAt = this.#clock.now();
    this.#cancelNext = this.#clock.endOfTurn(this.#next);
  };

  #newQueues(caller: Caller): CallerQueues {
    const queues: CallerQueues = { small: new Map(), others: new Map() };
    this.#byCaller.set(caller, queues);
    return queues;
  }

  /** Resets the decoding budget and forgets inactive callers. Called at the end of each event-loop turn. */
  turned(): void {
    this.#spentByAll = 0;
    // Replace the map instead of clearing it: clearing a long-lived map is slower in V8.
    if (this.#spent.size > 0) this.#spent = new Map();
    this.#turn += 1;
    for (const [caller, turn] of this.#present) {
      if (this.#turn - turn <= PRESENT_TURNS) break;
      if (!this.pauses.isPaused(caller)) this.#present.delete(caller);
    }
    this.#budget = this.#present.size > 1 ? SHARED : ALONE;
  }

  #notePresent(caller: Caller): void {
    if (this.#present.get(caller) === this.#turn) return;
    this.#present.delete(caller);
    this.#present.set(caller, this.#turn);
  }

  /** Drops the waiting frames of a connection that is closed. */
  forget(source: FrameSource): void {
    const queues = this.#byCaller.get(source.caller);
    queues?.small.delete(source);
    queues?.others.delete(source);
  }

  close(): void {
    this.pauses.end();
    this.#cancelNext?.();
    this.#cancelNext = null;
    this.#byCaller.clear();
  }

  #hasRoomFor(caller: Caller): boolean {
    if (this.pauses.isPaused(caller)) return false;
    return this.#spentByAll < this.#budget.all && (this.#spent.get(caller) ?? 0) < this.#shareOf(caller);
  }

  #shareOf(caller: Caller): number {
    return Math.min(this.#budget.all, this.#budget.each * weightOf(this.#weights, caller));
  }

  readonly #next = (): void => {
    this.#cancelNext = null;
    this.turned();
    // A caller that still has frames after being served is moved to the end of the map, so this loop visits it again.
    for (const [caller, queues] of this.#byCaller) {
      if (!this.#hasRoomFor(caller)) continue;
      this.#byCaller.delete(caller);
      this.#serveFirst(queues, queues.small);
      this.#serveFirst(queues, queues.others);
      if (queues.small.size + queues.others.size > 0) this.#byCaller.set(caller, queues);
    }
    const turnMs = this.#clock.now() - this.#scheduledAt;
    for (const caller of this.#byCaller.keys()) {
      if (this.#spent.has(caller)) this.pauses.noteBacklog(caller, turnMs);
      if (this.pauses.isPaused(caller)) this.pauses.afterPause(this.#scheduleNext);
      else this.#scheduleNext();
    }
  };

  #serveFirst({ others }: CallerQueues, connections: Map<FrameSource, Backlog>): void {
    const [first] = connections;
    if (first === undefined || !this.#hasRoomFor(first[0].caller)) return;
    const [source, backlog] = first;
    connections.delete(source);
    this.#read(source, backlog);
    if (backlog.frames.length > 0) others.set(source, backlog);
    source.waits(backlog.bytes);
  }

  /** Decodes frames and delivers their messages until the budget is used up. Finished frames leave the backlog. */
  #read(source: FrameSource, backlog: Backlog): void {
    const { frames } = backlog;
    for (let [frame] = frames; frame !== undefined && this.#hasRoomFor(source.caller); [frame] = frames) {
      const spent = this.#spent.get(source.caller) ?? 0;
      const part = frame.take(this.#shareOf(source.caller) - spent);
      if (!part.ok) {
        frames.length = 0;
        backlog.bytes = 0;
        return this.#condemn(source, part.reason);
      }
      const { messages, cost } = part.value;
      this.#spent.set(source.caller, spent + cost);
      this.#spentByAll += cost;
      if (frame.isRead) {
        frames.shift();
        backlog.bytes -= frame.bytes;
      }
      source.receive(messages);
    }
  }

  #condemn(source: FrameSource, reason: string): void {
    this.forget(source);
    source.condemn(reason);
  }
}
