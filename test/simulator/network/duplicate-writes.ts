/**
 * Makes duplicates of client writes that were already answered. The network delivers each duplicate later, on
 * any connection of the same client. This simulates a write that was delayed in the network while the client
 * retried it at another node. The client's session must deduplicate the write. Writes without a session are
 * never duplicated.
 */
import {
  decodeClientFrame,
  decodeServerFrame,
  encodeClientMessages,
} from '../../../src/wire/messages/client-codec.ts';
import type { ClientMessage, OperationResponse } from '../../../src/wire/messages/client-protocol.ts';
import type { SimulatedSocket } from './simulated-socket.ts';

type WriteMessage = Extract<ClientMessage, { type: 'write' }>;

/** A generous size limit for decoding: the frames come from Quorate's own encoders and can be trusted. */
const FRAME_LIMITS = { maxFrameBytes: 64 * 1024 * 1024 };
/**
 * Added to the request id of a duplicated write. The client SDK numbers its requests from 1, so it never uses
 * such a high id and ignores the response to the duplicate.
 */
const DUPLICATE_ID_OFFSET = 2 ** 31;

export class WriteDuplicator {
  /** The session writes that have no response yet, by the client's socket and then by request id. */
  readonly #pending = new WeakMap<SimulatedSocket, Map<number, WriteMessage>>();

  onRequest(by: SimulatedSocket, frame: Uint8Array): void {
    const decoded = decodeClientFrame(frame, FRAME_LIMITS);
    if (!decoded.ok) return;
    const open = this.#pending.get(by) ?? new Map<number, WriteMessage>();
    this.#pending.set(by, open);
    for (const message of decoded.value) {
      if (message.type === 'write' && message.session !== 0n) open.set(message.id, message);
    }
  }

  /**
   * Takes a frame of responses, and returns a duplicate of each write that it answers, each encoded as a
   * frame.
   */
  duplicateAnsweredWrites(by: SimulatedSocket, frame: Uint8Array): readonly Uint8Array[] {
    const open = this.#pending.get(by);
    const decoded = decodeServerFrame(frame, FRAME_LIMITS);
    if (open === undefined || !decoded.ok) return [];
    return decoded.value.flatMap((message) => {
      const write = message.type === 'writeResponse' ? open.get(message.id) : undefined;
      if (write === undefined) return [];
      open.delete(write.id);
      if (message.type === 'writeResponse' && isOutOfOrder(message.response)) return [];
      return [encodeClientMessages([{ ...write, id: write.id + DUPLICATE_ID_OFFSET }])];
    });
  }
}

/**
 * Such a response proves to the SDK that its only attempt has failed, which a duplicate would make untrue.
 */
function isOutOfOrder(response: OperationResponse): boolean {
  return response.type === 'failure' && response.failure.code === 'OUT_OF_ORDER';
}
