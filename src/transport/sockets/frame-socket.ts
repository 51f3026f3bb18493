/**
 * The subset of the WebSocket API that Quorate uses. Sockets of the `ws` library and simulated sockets
 * implement it.
 */
import type { Endpoint } from '../../wire/names/endpoints.ts';

export interface FrameSocket {
  /** The bytes that were passed to `send` and have not been sent yet. */
  readonly bufferedAmount: number;
  /** The TCP or TLS stream of a real socket. Frames that are sent while it is corked share a system call. */
  readonly stream?: { cork(): void; uncork(): void };
  /**
   * Sends a binary frame. The callback `sent` is called when the bytes were sent or the connection has
   * failed.
   */
  send(frame: Uint8Array, sent?: () => void): void;
  close(code: number, reason?: string): void;
  /** Destroys the connection immediately, without a close frame. The `close` event is still emitted. */
  terminate(): void;
  /** Stops reading until `resume`. */
  pause(): void;
  resume(): void;
  on(event: 'message', listener: (data: unknown, isBinary: boolean) => void): unknown;
  /**
   * `unfinished` reports how many bytes a partly received message occupies, and 0 once the message is
   * complete.
   */
  on(event: 'unfinished', listener: (bytes: number) => void): unknown;
  /** `close` is emitted once for every connection. */
  on(event: 'close', listener: () => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
}

/** An outgoing connection that is not open yet. */
export interface DialedSocket extends FrameSocket {
  on(event: 'message', listener: (data: unknown, isBinary: boolean) => void): unknown;
  on(event: 'unfinished', listener: (bytes: number) => void): unknown;
  /**
   * `connected` is emitted when the TCP connection is established, and again after the TLS handshake. A
   * simulated network does not emit it.
   */
  on(event: 'connected' | 'open' | 'close', listener: () => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  /** Emitted when the server responds to the WebSocket upgrade with a plain HTTP response. */
  on(
    event: 'unexpected-response',
    listener: (request: unknown, response: UnexpectedResponse) => void,
  ): unknown;
}

export interface UnexpectedResponse {
  readonly statusCode?: number | undefined;
  readonly statusMessage?: string | undefined;
}

/**
 * Connects to the peer port of a node. The returned socket emits no event before the function has returned.
 */
export type DialPeer = (address: Endpoint, maxFrameBytes: number, id: string) => DialedSocket;
