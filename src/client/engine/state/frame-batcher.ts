/** Collects outgoing messages, and packs them into as few frames as possible for each connection. */
import type { ClientMessage } from '../../../wire/messages/client-protocol.ts';
import type { ConnectionId } from './node-connection.ts';
import type { PendingRequest } from './request.ts';

/**
 * Messages are packed into one frame up to this size; a larger message gets its own frame. The size is below
 * the frame limit of every node (wire/defaults.ts).
 */
const FRAME_BYTES_TARGET = 256 * 1024;

export interface OutgoingFrame {
  readonly connection: ConnectionId;
  readonly messages: readonly ClientMessage[];
}

interface PartialFrame {
  messages: ClientMessage[];
  bytes: number;
}

/** Estimated size in bytes of a control message, such as hello, ping or cancel. */
const CONTROL_BYTES = 64;

export class FrameBatcher {
  /**
   * The frame that is being filled for each connection. The entries are reused for later frames, because
   * emptying and refilling a Map creates garbage (see pending-requests.ts).
   */
  readonly #filling = new Map<ConnectionId, PartialFrame>();
  #frames: OutgoingFrame[] = [];

  add(connection: ConnectionId, message: ClientMessage, bytes: number = CONTROL_BYTES): void {
    const filling = this.#filling.get(connection);
    if (filling === undefined) {
      this.#filling.set(connection, { messages: [message], bytes });
      return;
    }
    if (filling.bytes + bytes > FRAME_BYTES_TARGET) this.#finishFrame(connection, filling);
    filling.messages.push(message);
    filling.bytes += bytes;
  }

  /** Sends a cancel message if the request is in flight, so that the node need not respond to it. */
  cancel({ id, phase }: PendingRequest): void {
    if (phase.at === 'inFlight') this.add(phase.link.connection, { type: 'cancel', id });
  }

  /** Drops the unsent messages of a connection that has closed. */
  forget(connection: ConnectionId): void {
    this.#filling.delete(connection);
    this.#frames = this.#frames.filter((frame) => frame.connection !== connection);
  }

  take(): readonly OutgoingFrame[] {
    for (const [connection, filling] of this.#filling) this.#finishFrame(connection, filling);
    const frames = this.#frames;
    this.#frames = [];
    return frames;
  }

  #finishFrame(connection: ConnectionId, filling: PartialFrame): void {
    if (filling.messages.length === 0) return;
    this.#frames.push({ connection, messages: filling.messages });
    filling.messages = [];
    filling.bytes = 0;
  }
}
