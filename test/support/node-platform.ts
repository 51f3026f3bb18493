/**
 * Provides sockets for the SDK's internal driver, because the recorder needs the nodes' complete responses.
 */
import { WebSocket } from 'ws';

import { readCertificates } from '../../src/client/nodejs/tls-certificates.ts';
import type {
  ClientCredentials,
  ClientSocket,
  Platform,
  SocketEvents,
} from '../../src/client/requests/platform.ts';
import { createBasePlatform } from '../../src/client/requests/platform.ts';

const HANDSHAKE_MS = 1_000;

export const nodePlatform: Platform = {
  ...createBasePlatform({ performance, setTimeout, clearTimeout }),
  endOfTurn: (run) => setImmediate(run),
  openSocket: (url, subprotocol, events, line = null) => new TestSocket(url, subprotocol, events, line),
};

class TestSocket implements ClientSocket {
  readonly #socket: WebSocket;

  constructor(url: string, subprotocol: string, events: SocketEvents, line: ClientCredentials | null) {
    const { ca, cert, key } = typeof line?.tls === 'string' ? readCertificates(line.tls) : {};
    const socket = new WebSocket(url, [subprotocol], {
      ca,
      cert,
      key,
      perMessageDeflate: false,
      handshakeTimeout: HANDSHAKE_MS,
    });
    let reason = 'the connection was closed';
    socket.on('open', () => events.opened());
    socket.on('message', (data: unknown, isBinary: boolean) => {
      if (isBinary && data instanceof Uint8Array) events.frame(data);
      else events.malformed('unexpected text frame');
    });
    socket.on('error', (error) => {
      reason = error.message;
    });
    socket.on('close', () => events.closed(reason));
    this.#socket = socket;
  }

  send(frame: Uint8Array): void {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(frame);
  }

  /** Tests do not wait for a graceful close. */
  close(): void {
    this.#socket.terminate();
  }
}
