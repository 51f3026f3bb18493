import { WebSocket } from 'ws';

import { encodeClientMessages } from '../../../src/wire/messages/client-codec.ts';
import { openSocketWithHello } from '../../support/wire-client.ts';

const EVERYTHING = { start: new Uint8Array(0), end: new Uint8Array(0) };
/** More than is ever written, so that only the connection limits what the node sends. */
const CREDIT_BYTES = 2 ** 50;

/** A client that starts many watches of all keys, with unlimited credit, and never reads an event. */
export class StalledClient implements Disposable {
  readonly #socket: WebSocket;

  private constructor(socket: WebSocket) {
    this.#socket = socket;
  }

  static async connect(address: string, watches: number, from: number): Promise<StalledClient> {
    const socket = await openSocketWithHello(address);
    socket.pause();
    const how = { from, filter: 'all', previous: false, progressMs: 100, creditBytes: CREDIT_BYTES } as const;
    const messages = Array.from({ length: watches }, (_, place) => {
      return { type: 'watch', id: place + 1, range: EVERYTHING, ...how } as const;
    });
    socket.send(encodeClientMessages(messages));
    return new StalledClient(socket);
  }

  get isOpen(): boolean {
    return this.#socket.readyState === WebSocket.OPEN;
  }

  [Symbol.dispose](): void {
    this.#socket.terminate();
  }
}
