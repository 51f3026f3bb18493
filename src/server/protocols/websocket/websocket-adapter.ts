/**
 * The adapter for Quorate's own protocol. It decodes the frames of a WebSocket into requests, and sends the
 * responses of one event-loop turn as one frame. It stops reading from a client that does not read its
 * responses.
 */
import {
  type ApiConnection,
  type ApiResponse,
  AWAITS_INIT,
  type ClientInfo,
  type OpenConnection,
  type ProtocolAdapter,
} from '../../../api/connection.ts';
import type { Principal } from '../../../kv/contract/principal.ts';
import type { FrameSocket } from '../../../transport/index.ts';
import { isBytes } from '../../../wire/bytes/is-bytes.ts';
import { withoutPool } from '../../../wire/bytes/unpooled.ts';
import { type ErrorCode, type ErrorDetails, QuorateError } from '../../../wire/errors.ts';
import { encodeServerMessages } from '../../../wire/messages/client-codec.ts';
import type { ReceivedMessage, ServerMessage } from '../../../wire/messages/client-protocol.ts';
import { internalErrorFailure } from '../../loop/requests/client-failure.ts';
import type { FrameReceiver, FrameSource } from './frame-receiver.ts';

/** The most bytes of an incomplete message that are kept for a connection that was rejected. */
const MAX_REJECTED_BYTES = 16 * 1024;

/** The memory of a frame that waits in a socket, apart from its bytes: two buffers and two write requests. */
const WAITING_FRAME_BYTES = 512;

/** WebSocket close codes (RFC 6455 §7.4.1). */
const CLOSE_GOING_AWAY = 1001;
const CLOSE_POLICY = 1008;

/**
 * Serves a client until its socket closes. If the node does not serve, the client is told why and
 * disconnected.
 */
export function serveWebSocket(
  socket: FrameSocket,
  client: ClientInfo,
  open: OpenConnection,
  intake: FrameReceiver,
): void {
  try {
    new WebSocketAdapter(socket, client, open, intake).listen();
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    // No memory limit counts the data of this connection, and a client has no reason to send more than its
    // hello.
    socket.on('unfinished', (bytes) => {
      if (bytes > MAX_REJECTED_BYTES) socket.terminate();
    });
    // The protocol does not transmit `details.reason`. So use a separate code, by which a client can tell a
    // node that awaits bootstrap from other unavailable nodes.
    const code = error.details.reason === AWAITS_INIT ? 'NOT_BOOTSTRAPPED' : error.code;
    reject(socket, code, error.message, error.details);
  }
}

class WebSocketAdapter implements ProtocolAdapter, FrameSource {
  readonly principal: Principal;
  readonly #socket: FrameSocket;
  readonly #intake: FrameReceiver;
  readonly #connection: ApiConnection;
  #isSlow = false;
  /** True after an invalid frame. */
  #isRejected = false;
  /** The size of the received frames that the node's event loop has not processed yet. */
  #waitingBytes = 0;
  /** The size of the messages of which only a part has arrived. */
  #partialBytes = 0;
  #unsentFrames = 0;

  constructor(socket: FrameSocket, client: ClientInfo, open: OpenConnection, intake: FrameReceiver) {
    this.principal = client.principal;
    this.#socket = socket;
    this.#intake = intake;
    this.#connection = open(client, this);
  }

  listen(): void {
    const socket = this.#socket;
    socket.on('message', (data, isBinary) => {
      if (this.#isRejected || this.#connection.isClosing) return;
      if (isBinary && isBytes(data)) this.#intake.receive(this, data);
      else this.reject('text frames are not supported');
    });
    socket.on('unfinished', (bytes) => {
      this.#partialBytes = bytes;
      this.#connection.setBufferedRequestBytes(bytes + this.#waitingBytes);
    });
    socket.on('close', () => {
      this.#intake.removeSource(this);
      this.#connection.close();
    });
    // Ignore the error: the `ws` library closes the connection itself, and the close event follows.
    socket.on('error', () => {});
  }

  receive(messages: readonly ReceivedMessage[]): void {
    if (!this.#isRejected) this.#connection.send(messages);
  }

  reject(reason: string): void {
    this.#isRejected = true;
    reject(this.#socket, 'FRAME_INVALID', reason);
  }

  setBacklogBytes(bytes: number): void {
    this.#waitingBytes = bytes;
    this.#connection.setBufferedRequestBytes(bytes + this.#partialBytes);
    this.#pauseOrResume();
  }

  get unsentBytes(): number {
    const bytes = this.#socket.bufferedAmount;
    return bytes === 0 ? 0 : bytes + Math.max(0, this.#unsentFrames - 1) * WAITING_FRAME_BYTES;
  }

  deliver(responses: readonly ApiResponse[]): void {
    this.#unsentFrames += 1;
    // A frame behind another one may wait for minutes. If the frame or its header came from Node's buffer
    // pool, it would keep a whole slab of the pool in memory for that long.
    if (this.#unsentFrames > 1) withoutPool(() => this.#send(responses));
    else this.#send(responses);
  }

  #send(responses: readonly ApiResponse[]): void {
    // The node sends `changes` only to clients in its own process. The filter tells that to the compiler.
    this.#socket.send(encodeFrame(responses.filter((each) => each.type !== 'changes')), this.#sent);
  }

  readonly #sent = (): void => {
    this.#unsentFrames -= 1;
    this.#connection.onUnsentBytesChanged();
  };

  setSlow(isSlow: boolean): void {
    this.#isSlow = isSlow;
    this.#pauseOrResume();
  }

  /**
   * Pauses reading from the socket while the client is slow or has unprocessed frames, and resumes it
   * otherwise.
   */
  #pauseOrResume(): void {
    if (this.#isSlow || this.#waitingBytes > 0) this.#socket.pause();
    else this.#socket.resume();
  }

  close(): void {
    this.#socket.close(CLOSE_POLICY);
  }

  interrupt(): void {
    // Resume a paused socket, so that the client's close frame can be read.
    this.#socket.resume();
    this.#socket.close(CLOSE_GOING_AWAY);
  }

  terminate(): void {
    this.#socket.terminate();
  }
}

/** Encodes messages. A response that cannot be encoded is replaced by a failure of its request. */
function encodeFrame(messages: readonly ServerMessage[]): Uint8Array {
  try {
    return encodeServerMessages(messages);
  } catch {
    return encodeServerMessages(messages.map(replaceIfUnencodable));
  }
}

function replaceIfUnencodable(response: ServerMessage): ServerMessage {
  if (response.type !== 'readResponse' && response.type !== 'writeResponse') return response;
  try {
    encodeServerMessages([response]);
    return response;
  } catch (error) {
    const [code, message, outcome] = internalErrorFailure(
      error,
      response.type === 'readResponse' ? 'not-applied' : 'unknown',
    );
    return { type: 'failed', id: response.id, code, message, outcome, details: {} };
  }
}

/** Rejects a connection: sends one message with the reason and closes it. */
function reject(socket: FrameSocket, code: ErrorCode, message: string, details: ErrorDetails = {}): void {
  socket.send(
    encodeServerMessages([{ type: 'failed', id: 0, code, message, outcome: 'not-applied', details }]),
  );
  socket.close(CLOSE_POLICY);
}
