import { once } from 'node:events';
import { WebSocket } from 'ws';

import type { Operation, Query } from '../../src/kv/contract/operation-and-query-types.ts';
import { MAX_SERVER_FRAME_BYTES } from '../../src/wire/defaults.ts';
import { QuorateError } from '../../src/wire/errors.ts';
import { CLIENT_SUBPROTOCOL } from '../../src/wire/http/handshake.ts';
import { decodeServerFrame, encodeClientMessages } from '../../src/wire/messages/client-codec.ts';
import type { ClientMessage, ServerMessage } from '../../src/wire/messages/client-protocol.ts';
import { errorFromFailedMessage } from '../../src/wire/messages/failure-to-error.ts';
import { encodeOperation } from '../../src/wire/operations/operation-codec.ts';
import { CLIENT_PROTOCOL } from '../../src/wire/versions.ts';
import type { LocalNode } from './cluster.ts';

type Written = Extract<ServerMessage, { type: 'writeResponse' }>;
type Response = Extract<ServerMessage, { type: 'readResponse' }>;
const HANDSHAKE_MS = 2_000;

type Settle = (message: Written | Response | QuorateError) => void;

/** Resolves when the connection is open and the hello is sent. `address` is HOST:PORT for clients. */
export async function openSocketWithHello(address: string): Promise<WebSocket> {
  const socket = new WebSocket(`ws://${address}`, CLIENT_SUBPROTOCOL, {
    perMessageDeflate: false,
    handshakeTimeout: HANDSHAKE_MS,
  });
  try {
    await once(socket, 'open');
  } catch (error) {
    throw new QuorateError('UNAVAILABLE', `${address} is not responding`, { cause: error });
  }
  const { min: minProtocol, max: maxProtocol } = CLIENT_PROTOCOL;
  const hello = { type: 'hello', minProtocol, maxProtocol, client: 'test', clusterId: null } as const;
  socket.send(encodeClientMessages([hello]));
  return socket;
}

/**
 * One connection to one node, without routing, retries or other nodes. So all responses are from this node.
 */
export class WireClient {
  readonly node: LocalNode;
  readonly #socket: WebSocket;
  readonly #waiting = new Map<number, Settle>();
  #nextId = 1;

  private constructor(node: LocalNode, socket: WebSocket) {
    this.node = node;
    this.#socket = socket;
    socket.on('message', (data: Buffer) => this.#received(data));
    socket.on('close', () => this.#lost());
    socket.on('error', () => this.#lost());
  }

  static async open(node: LocalNode): Promise<WireClient> {
    return new WireClient(node, await openSocketWithHello(node.client));
  }

  get open(): boolean {
    return this.#socket.readyState === WebSocket.OPEN;
  }

  /** Rejects with a QuorateError. If the connection closes, the result is unknown. */
  async write(operation: Operation, timeoutMs = 5_000): Promise<Written> {
    const id = this.#id();
    const message = await this.#ask(id, {
      type: 'write',
      id,
      timeoutMs,
      session: 0n,
      sequence: 0,
      operation: encodeOperation(operation),
    });
    if (message.type !== 'writeResponse') {
      throw new Error(`a write received a response of type ${message.type}`);
    }
    return message;
  }

  /** A linearizable read. */
  async read(query: Query, timeoutMs = 5_000): Promise<Response> {
    const id = this.#id();
    const message = await this.#ask(id, {
      type: 'read',
      id,
      timeoutMs,
      level: 'linearizable',
      minRevision: 0,
      query,
    });
    if (message.type !== 'readResponse') {
      throw new Error(`a read received a response of type ${message.type}`);
    }
    return message;
  }

  close(): void {
    this.#socket.terminate();
  }

  #id(): number {
    const id = this.#nextId;
    this.#nextId += 1;
    return id;
  }

  async #ask(id: number, message: ClientMessage): Promise<Written | Response> {
    const settled = await new Promise<Written | Response | QuorateError>((resolve) => {
      this.#waiting.set(id, resolve);
      if (this.open) this.#send(message);
      else this.#lost();
    });
    if (QuorateError.is(settled)) throw settled;
    return settled;
  }

  #send(message: ClientMessage): void {
    this.#socket.send(encodeClientMessages([message]));
  }

  #received(data: Buffer): void {
    const frame = decodeServerFrame(data, { maxFrameBytes: MAX_SERVER_FRAME_BYTES });
    if (!frame.ok) throw new Error(`${this.node.id} sent an invalid frame: ${frame.reason}`);
    for (const message of frame.value) {
      if (message.type === 'writeResponse' || message.type === 'readResponse') {
        this.#settle(message.id, message);
      }
      if (message.type === 'failed') {
        this.#settle(message.id, errorFromFailedMessage(message));
      }
    }
  }

  #settle(id: number, message: Written | Response | QuorateError): void {
    this.#waiting.get(id)?.(message);
    this.#waiting.delete(id);
  }

  #lost(): void {
    for (const id of this.#waiting.keys()) {
      const error = new QuorateError('UNAVAILABLE', `${this.node.id} is gone`, { outcome: 'unknown' });
      this.#settle(id, error);
    }
  }
}
