/**
 * Passes frames from clients to the loop. Each turn reads frames for a few milliseconds of work, measured by the cost
 * of their messages and not by their size. The rest waits, and its clients are not read from until then. Callers take
 * turns, however many connections they have. Of the connections of a caller, those with small frames have a rotation of
 * their own.
 */
import { type Caller, type CallerWeights, weightOf } from '../../kv/contract/caller.ts';
import type { Cancel } from '../../transport/index.ts';
import { openClientFrame } from '../../wire/messages/client-codec.ts';
import type { ClientMessage } from '../../wire/messages/client-protocol.ts';
import type { FrameLimits } from '../../wire/frames/frame.ts';
import type { OpenFrame } from '../../wire/frames/open-frame.ts';
import type { HostClock } from '../contract/host.ts';

/**
 * The work that `all` callers together, and `each` of them, may cause in one turn. The unit is a MessagePack value of a
 * frame, which takes about 0.2 µs to decode and as long again to handle.
 */
interface Budget {
  readonly all: number;
  readonly each: number;
}
/**
 * For a caller that is alone. As many small requests as a connection may have in flight are read in one turn, because
 * writes cost less the more of them an entry has. With their entry, their changes and their answers they take some 10 ms.
 * The rest of the turn is for a caller that comes meanwhile.
 */
const ALONE: Budget = { all: 36 * 1024, each: 26 * 1024 };
/** For several callers. None should have to wait for 10 ms of another one's work. */
const SHARED: Budget = { all: 8 * 1024, each: 4 * 1024 };
/** A caller counts as present for this many turns after its last frame. */
const PRESENT_TURNS = 100;

/** A frame with a few requests. */
const SMALL_BYTES = 4 * 1024;

/** A connection as a source of frames. */
export interface FrameSource {
  readonly caller: Caller;
  receive(messages: readonly ClientMessage[]): void;
  condemn(reason: string): void;
  /** This many bytes are waiting, so the socket must not be read. 0 means that it may be read again. */
  waits(bytes: number): void;
}

type Frames = OpenFrame<ClientMessage>[];

/** The connections of a caller with unread frames. The one whose turn is next comes first. */
interface Line {
  readonly small: Map<FrameSource, Frames>;
  readonly others: Map<FrameSource, Frames>;
}

export class FrameIntake {
  readonly #limits: FrameLimits;
  readonly #endOfTurn: HostClock['endOfTurn'];
  readonly #weights: CallerWeights | undefined;
  #turn = 0;
  /** The callers that are present, with the turn of their last frame. The earliest comes first. */
  readonly #present = new Map<Caller, number>();
  #budget = ALONE;
  #spentByAll = 0;
  #spent = new Map<Caller, number>();
  /** The callers with unread frames. The one whose turn is next comes first. */
  readonly #lines = new Map<Caller, Line>();
  #cancelNext: Cancel | null = null;

  constructor(limits: FrameLimits, endOfTurn: HostClock['endOfTurn'], weights?: CallerWeights) {
    this.#limits = limits;
    this.#endOfTurn = endOfTurn;
    this.#weights = weights;
  }

  /** True while several callers use the node. */
  get isShared(): boolean {
    return this.#budget === SHARED;
  }

  receive(source: FrameSource, data: Uint8Array): void {
    const opened = openClientFrame(data, this.#limits);
    if (!opened.ok) return this.#condemn(source, opened.reason);
    this.#notePresent(source.caller);
    const line = this.#lines.get(source.caller);
    const waiting = line?.small.get(source) ?? line?.others.get(source);
    if (waiting !== undefined) {
      waiting.push(opened.value);
      return;
    }
    const frames = [opened.value];
    const isRead = this.#hasRoomFor(source.caller);
    if (isRead) this.#read(source, frames);
    if (frames.length === 0) return;
    source.waits(data.length);
    const { small, others } = line ?? this.#newLine(source.caller);
    (data.length <= SMALL_BYTES && !isRead ? small : others).set(source, frames);
    this.#cancelNext ??= this.#endOfTurn(this.#next);
  }

  #newLine(caller: Caller): Line {
    const line: Line = { small: new Map(), others: new Map() };
    this.#lines.set(caller, line);
    return line;
  }

  /** The loop has finished a turn, so the limits begin again. */
  turned(): void {
    this.#spentByAll = 0;
    // A new map costs less than clearing one that V8 treats as long-lived.
    if (this.#spent.size > 0) this.#spent = new Map();
    this.#turn += 1;
    for (const [caller, turn] of this.#present) {
      if (this.#turn - turn <= PRESENT_TURNS) break;
      this.#present.delete(caller);
    }
    this.#budget = this.#present.size > 1 ? SHARED : ALONE;
  }

  #notePresent(caller: Caller): void {
    if (this.#present.get(caller) === this.#turn) return;
    this.#present.delete(caller);
    this.#present.set(caller, this.#turn);
  }

  /** The connection is closed. */
  forget(source: FrameSource): void {
    const line = this.#lines.get(source.caller);
    line?.small.delete(source);
    line?.others.delete(source);
  }

  close(): void {
    this.#cancelNext?.();
    this.#cancelNext = null;
    this.#lines.clear();
  }

  #hasRoomFor(caller: Caller): boolean {
    return this.#spentByAll < this.#budget.all && (this.#spent.get(caller) ?? 0) < this.#shareOf(caller);
  }

  #shareOf(caller: Caller): number {
    return Math.min(this.#budget.all, this.#budget.each * weightOf(this.#weights, caller));
  }

  readonly #next = (): void => {
    this.#cancelNext = null;
    this.turned();
    // A caller with more frames goes to the end of the map, where this loop finds it again.
    for (const [caller, line] of this.#lines) {
      if (!this.#hasRoomFor(caller)) continue;
      this.#lines.delete(caller);
      this.#serveFirst(line, line.small);
      this.#serveFirst(line, line.others);
      if (line.small.size + line.others.size > 0) this.#lines.set(caller, line);
    }
    if (this.#lines.size > 0) this.#cancelNext = this.#endOfTurn(this.#next);
  };

  #serveFirst({ others }: Line, connections: Map<FrameSource, Frames>): void {
    const [first] = connections;
    if (first === undefined || !this.#hasRoomFor(first[0].caller)) return;
    const [source, frames] = first;
    connections.delete(source);
    this.#read(source, frames);
    if (frames.length > 0) others.set(source, frames);
    else source.waits(0);
  }

  /** Removes the client from the list when all of its frames are read. */
  #read(source: FrameSource, frames: Frames): void {
    for (let [frame] = frames; frame !== undefined && this.#hasRoomFor(source.caller); [frame] = frames) {
      const spent = this.#spent.get(source.caller) ?? 0;
      const part = frame.take(this.#shareOf(source.caller) - spent);
      if (!part.ok) {
        frames.length = 0;
        return this.#condemn(source, part.reason);
      }
      const { messages, cost } = part.value;
      this.#spent.set(source.caller, spent + cost);
      this.#spentByAll += cost;
      if (frame.isRead) frames.shift();
      source.receive(messages);
    }
  }

  #condemn(source: FrameSource, reason: string): void {
    this.forget(source);
    source.condemn(reason);
  }
}
