/**
 * Collects the messages for one peer during an event-loop turn, and groups them into frames. It performs no
 * I/O. Whether a message is queued depends on the backlog: the bytes in the outbox plus the unsent bytes in
 * the socket.
 *
 *   | backlog              | Raft message with entries | other Raft message | any other message     |
 *   |----------------------|---------------------------|--------------------|-----------------------|
 *   | up to the soft limit | queued                    | queued             | queued                |
 *   | up to the hard limit | dropped                   | queued             | queued                |
 *   | above the hard limit | dropped                   | dropped            | closes the connection |
 *
 * Raft messages may be dropped, because Raft retransmits them. Messages with entries are dropped first, so
 * that heartbeats and votes still get through a slow connection. Other messages are never dropped silently:
 * their sender relies on either their delivery or a notification that the connection has closed.
 */

import { sumBy } from '../../base/sum.ts';
import type { Message } from '../../raft/contract/message.ts';
import type { PeerMessage } from '../../wire/messages/peer-protocol.ts';

export interface OutboxLimits {
  /** Messages are packed into frames of at most this size. A larger message has its own frame. */
  readonly frameBytesTarget: number;
  readonly bufferedBytesSoft: number;
  readonly bufferedBytesHard: number;
}

export type EnqueueResult = 'queued' | 'dropped' | 'overflow';

export class Outbox {
  readonly #limits: OutboxLimits;
  #messages: PeerMessage[] = [];
  #bytes = 0;

  constructor(limits: OutboxLimits) {
    this.#limits = limits;
  }

  /** The estimated encoded size of the queued messages. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Queues the message unless the backlog is too large. `inSocket` is the number of bytes in the socket's
   * send buffer that the kernel has not accepted yet.
   */
  push(message: PeerMessage, inSocket: number): EnqueueResult {
    const waiting = this.#bytes + inSocket;
    if (waiting > this.#limits.bufferedBytesHard) return message.type === 'raft' ? 'dropped' : 'overflow';
    if (waiting > this.#limits.bufferedBytesSoft && carriesEntries(message)) return 'dropped';
    this.#messages.push(message);
    this.#bytes += estimatedBytes(message);
    return 'queued';
  }

  /** Empties the outbox and returns its messages in order, grouped into frames. */
  takeFrames(): readonly (readonly PeerMessage[])[] {
    const messages = this.#messages;
    if (messages.length === 0) return [];
    const whole = this.#bytes <= this.#limits.frameBytesTarget;
    this.#messages = [];
    this.#bytes = 0;
    return whole ? [messages] : splitIntoFrames(messages, this.#limits.frameBytesTarget);
  }
}

function splitIntoFrames(
  messages: readonly PeerMessage[],
  bytesTarget: number,
): readonly (readonly PeerMessage[])[] {
  const frames: PeerMessage[][] = [];
  let open: PeerMessage[] = [];
  let openBytes = 0;
  for (const message of messages) {
    const bytes = estimatedBytes(message);
    if (open.length > 0 && openBytes + bytes > bytesTarget) {
      frames.push(open);
      open = [];
      openBytes = 0;
    }
    open.push(message);
    openBytes += bytes;
  }
  return [...frames, open];
}

/** An upper estimate of the encoded size of a message, excluding its variable-length payload. */
const HEAD_BYTES = 128;
const ENTRY_HEAD_BYTES = 32;
const REQUEST_HEAD_BYTES = 32;
const RESULT_BYTES = 64;
const CHUNK_CRC_BYTES = 5;
const TERM_RUN_BYTES = 24;

export function estimatedBytes(message: PeerMessage): number {
  switch (message.type) {
    case 'piece':
      return HEAD_BYTES + message.bytes.length;
    case 'part':
      return HEAD_BYTES + (message.bytes?.length ?? 0);
    case 'snapshot': {
      const { chunks = [], terms = [] } = message.manifest ?? {};
      return HEAD_BYTES + chunks.length * CHUNK_CRC_BYTES + terms.length * TERM_RUN_BYTES;
    }
    case 'raft':
      return HEAD_BYTES + entryBytes(message.message);
    case 'forward':
      return HEAD_BYTES + sumBy(message.requests, ({ operation }) => REQUEST_HEAD_BYTES + operation.length);
    case 'forwarded':
      return (
        HEAD_BYTES +
        sumBy(message.results, (result) => RESULT_BYTES + (result.accepted ? 0 : result.message.length))
      );
    case 'admitted':
      return HEAD_BYTES + ((message.membership.roster?.length ?? 0) + message.clients.length) * RESULT_BYTES;
    case 'genesis':
    case 'recoveredCluster':
      return (
        HEAD_BYTES + message.genesis.voters.length * RESULT_BYTES + (message.genesis.firstRules?.length ?? 0)
      );
    case 'initAgreed':
      return HEAD_BYTES + (message.firstRules?.length ?? 0);
    case 'outline':
      return HEAD_BYTES + message.outline.terms.length * TERM_RUN_BYTES;
    case 'adminRequest':
      return HEAD_BYTES + (message.task.type === 'report' ? message.task.call.query.length : 0);
    case 'adminResponse':
      return HEAD_BYTES + (message.result.type === 'report' ? message.result.json.length : 0);
    case 'forked':
    case 'initPoll':
    case 'initResponse':
    case 'hello':
    case 'reject':
    case 'readIndex':
    case 'readIndexResponse':
    case 'space':
    case 'ping':
    case 'arriving':
    case 'snapshotRequest':
    case 'partRequest':
    case 'joinRequest':
    case 'peerStatus':
    case 'durableWrites':
    case 'rememberedWrites':
    case 'stateDigest':
    case 'clockRequest':
    case 'clockResponse':
    case 'logRegression':
      return HEAD_BYTES;
  }
}

function entryBytes(message: Message): number {
  if (message.type !== 'append' && message.type !== 'pullResponse') return 0;
  return sumBy(
    message.entries,
    (entry) => ENTRY_HEAD_BYTES + (entry.kind === 'command' ? entry.data.length : 0),
  );
}

function carriesEntries(message: PeerMessage): boolean {
  return message.type === 'raft' && entryBytes(message.message) > 0;
}
