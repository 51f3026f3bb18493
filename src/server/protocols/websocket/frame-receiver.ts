/**
 * Decodes the WebSocket frames of clients and passes their messages to the node's event loop. The work is
 * charged to the scheduler's lane `io`; its cost is estimated from the messages and not from the frame size.
 * Frames beyond the budget wait for a later turn, and their sockets are paused meanwhile.
 */
import type { Principal } from '../../../kv/contract/principal.ts';
import type { FrameLimits } from '../../../wire/frames/decoding.ts';
import type { IncrementalFrameDecoder } from '../../../wire/frames/incremental-decoder.ts';
import { createClientFrameDecoder } from '../../../wire/messages/client-codec.ts';
import type { ReceivedMessage } from '../../../wire/messages/client-protocol.ts';
import type { IoLane } from '../../scheduling/io-lane.ts';
import type { LaneTask, Micros } from '../../scheduling/lane.ts';

/** A frame up to this size has only a few requests, and goes ahead of its principal's larger frames. */
const SMALL_BYTES = 4 * 1024;

/** A connection as a source of frames. */
export interface FrameSource {
  readonly principal: Principal;
  receive(messages: readonly ReceivedMessage[]): void;
  reject(reason: string): void;
  /**
   * Reports how many received bytes wait to be decoded. The socket must stay paused until this is called
   * with 0.
   */
  setBacklogBytes(bytes: number): void;
}

/** The frames of one connection that are not completely decoded, and their total size. */
interface FrameBacklog extends LaneTask {
  readonly frames: IncrementalFrameDecoder<ReceivedMessage>[];
  bytes: number;
}

export class FrameReceiver {
  readonly #limits: FrameLimits;
  readonly #lane: IoLane;
  readonly #backlogs = new Map<FrameSource, FrameBacklog>();

  constructor(limits: FrameLimits, lane: IoLane) {
    this.#limits = limits;
    this.#lane = lane;
  }

  receive(source: FrameSource, data: Uint8Array): void {
    const opened = createClientFrameDecoder(data, this.#limits);
    if (!opened.ok) return this.#reject(source, opened.reason);
    const { principal } = source;
    const frame = opened.value;
    this.#lane.recordArrival(principal);
    const waiting = this.#backlogs.get(source);
    if (waiting !== undefined) {
      waiting.frames.push(frame);
      waiting.bytes += frame.bytes;
      return source.setBacklogBytes(waiting.bytes);
    }
    const isBegun = this.#lane.mayRun(principal);
    if (
      isBegun &&
      (!this.#decodeAndDeliver(source, frame, this.#lane.remainingUs(principal)) || frame.isDone)
    ) {
      return;
    }
    const run = (sliceUs: Micros): 'done' | 'more' => this.#decodeBacklogSlice(source, backlog, sliceUs);
    const backlog: FrameBacklog = { principal, frames: [frame], bytes: frame.bytes, run };
    this.#backlogs.set(source, backlog);
    this.#lane.add(backlog, frame.bytes <= SMALL_BYTES && !isBegun ? 'urgent' : undefined);
    source.setBacklogBytes(backlog.bytes);
  }

  /** Drops the waiting frames of a connection that is closed. */
  removeSource(source: FrameSource): void {
    const backlog = this.#backlogs.get(source);
    if (backlog !== undefined) this.#lane.delete(backlog);
    this.#backlogs.delete(source);
  }

  /** Drops all waiting frames. Also ends a pause, so that the lane's other work can finish. */
  close(): void {
    for (const source of this.#backlogs.keys()) this.removeSource(source);
    this.#lane.pauses.end();
  }

  #decodeBacklogSlice(source: FrameSource, backlog: FrameBacklog, sliceUs: Micros): 'done' | 'more' {
    const [frame] = backlog.frames;
    if (frame === undefined || !this.#decodeAndDeliver(source, frame, sliceUs)) {
      source.setBacklogBytes(0);
      return 'done';
    }
    if (!frame.isDone) return 'more';
    backlog.frames.shift();
    backlog.bytes -= frame.bytes;
    if (backlog.frames.length === 0) this.#backlogs.delete(source);
    source.setBacklogBytes(backlog.bytes);
    return backlog.frames.length === 0 ? 'done' : 'more';
  }

  /** Decodes and delivers messages of a frame for about `maxUs`. Returns false if the frame is invalid. */
  #decodeAndDeliver(
    source: FrameSource,
    frame: IncrementalFrameDecoder<ReceivedMessage>,
    maxUs: Micros,
  ): boolean {
    const part = frame.take(maxUs);
    if (!part.ok) {
      this.#reject(source, part.reason);
      return false;
    }
    this.#lane.charge(source.principal, part.value.costUs);
    if (part.value.messages.length > 0) source.receive(part.value.messages);
    return true;
  }

  #reject(source: FrameSource, reason: string): void {
    this.removeSource(source);
    source.reject(reason);
  }
}
