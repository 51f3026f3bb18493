import { once } from 'node:events';
import { connect } from 'node:net';

import { ConnectionClosed } from './reopening.mjs';

/**
 * A TCP connection on which answers arrive in the order of the requests. The requests of one turn of the event loop are
 * sent in one write, as Quorate's client does.
 * @template T
 */
export class PipelinedSocket {
  #socket;
  #parse;
  /** @type {Buffer} */
  #received = Buffer.alloc(0);
  /** @type {Buffer[]} */
  #outgoing = [];
  /** @type {{ resolve: (value: T) => void, reject: (error: Error) => void }[]} */
  #waiting = [];
  #answered = 0;

  /**
   * @param {import('node:net').Socket} socket
   * @param {(received: Buffer, at: number) => { value: T | Error, end: number } | null} parse one response; null: not whole yet
   */
  constructor(socket, parse) {
    this.#socket = socket;
    this.#parse = parse;
    socket.on('data', (chunk) => this.#hear(chunk));
    socket.on('error', () => {});
    socket.on('close', () => {
      for (const each of this.#waiting.splice(0)) each.reject(new ConnectionClosed());
    });
  }

  /** @template T @param {string} address @param {ConstructorParameters<typeof PipelinedSocket<T>>[1]} parse */
  static async open(address, parse) {
    const [host = '', port] = address.split(':');
    const socket = connect({ host, port: Number(port), noDelay: true });
    await once(socket, 'connect');
    return new PipelinedSocket(socket, parse);
  }

  /** @param {readonly Buffer[]} parts of one request @returns {Promise<T>} */
  request(parts) {
    return new Promise((resolve, reject) => {
      if (this.#socket.destroyed) return reject(new ConnectionClosed());
      this.#waiting.push({ resolve, reject });
      if (this.#outgoing.length === 0) setImmediate(() => this.#flush());
      this.#outgoing.push(...parts);
    });
  }

  async close() {
    if (this.#socket.destroyed) return;
    this.#socket.destroy();
    await once(this.#socket, 'close');
  }

  #flush() {
    this.#socket.write(Buffer.concat(this.#outgoing));
    this.#outgoing = [];
  }

  /** @param {Buffer} chunk */
  #hear(chunk) {
    const received = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
    let at = 0;
    for (let response = this.#parse(received, at); response !== null; response = this.#parse(received, at)) {
      at = response.end;
      this.#settle(response.value);
    }
    this.#received = received.subarray(at);
    this.#waiting.splice(0, this.#answered);
    this.#answered = 0;
  }

  /** @param {T | Error} value */
  #settle(value) {
    const waiting = this.#waiting[this.#answered];
    this.#answered += 1;
    if (value instanceof Error) waiting?.reject(value);
    else waiting?.resolve(value);
  }
}
