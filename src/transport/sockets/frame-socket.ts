/**
 * The part of a WebSocket that this folder uses, so that the simulator can replace it. A socket of `ws` satisfies it.
 */
import type { Endpoint } from '../../wire/names/endpoints.ts';

export interface FrameSocket {
  /** True if both ends of the connection are in this process. */
  readonly isLocal?: true;
  /** The bytes that were passed to `send` and have not been sent yet. */
  readonly bufferedAmount: number;
  /** Sends a binary frame. The callback `sent` is called when the bytes were sent or the connection has failed. */
  send(frame: Uint8Array, sent?: () => void): void;
  close(code: number, reason?: string): void;
  /** Closes the connection at once. The event `close` follows as usual. */
  terminate(): void;
  /** Stops reading until `resume`. */
  pause(): void;
  resume(): void;
  on(event: 'message', listener: (data: unknown, isBinary: boolean) => void): unknown;
  /** Reports the bytes of memory that a partly received message holds, and 0 once it is complete. */
  on(event: 'unfinished', listener: (bytes: number) => void): unknown;
  /**
   * `close` is emitted once for every connection. `buffered` means that `bufferedAmount` has changed without `send`,
   * which happens only for connections within this process.
   */
  on(event: 'close' | 'buffered', listener: () => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
}

/** An outgoing connection that is not open yet. */
export interface DialledSocket extends FrameSocket {
  on(event: 'message', listener: (data: unknown, isBinary: boolean) => void): unknown;
  on(event: 'unfinished', listener: (bytes: number) => void): unknown;
  /**
   * `connected` is emitted when the TCP connection is established, and again after the TLS handshake. A simulated
   * network does not emit it.
   */
  on(event: 'connected' | 'open' | 'close' | 'buffered', listener: () => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  /** Emitted when the server answers the WebSocket upgrade with a plain HTTP response. */
  on(
    event: 'unexpected-response',
    listener: (request: unknown, response: UnexpectedResponse) => void,
  ): unknown;
}

export interface UnexpectedResponse {
  readonly statusCode?: number | undefined;
  readonly statusMessage?: string | undefined;
}

/** Connects to the peer port of a node. No event is emitted before this returns. */
export type DialPeer = (address: Endpoint, frameBytesMax: number, id: string) => DialledSocket;
