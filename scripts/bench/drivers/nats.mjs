/**
 * The needed part of the NATS protocol. A key-value bucket is a stream that keeps the last message of each subject.
 * Answers arrive on a subject of this client that ends with the number of the request.
 */
import { once } from 'node:events';
import { connect } from 'node:net';

import { ConnectionClosed, reopening } from './reopening.mjs';

export const BUCKET = 'bench';
const STREAM = `KV_${BUCKET}`;
const END_OF_LINE = Buffer.from('\r\n');

/**
 * @typedef {import('../load.mjs').Driver & { request: (subject: string, payload: Uint8Array) => Promise<Buffer> }} NatsDriver
 */

/** @param {readonly string[]} targets @returns {Promise<NatsDriver>} */
export async function openOne([address = '']) {
  const connection = new Connection(await connected(address));
  const { request } = connection;
  return {
    request,
    async put(key, value) {
      const response = JSON.parse(String(await request(subjectOf(key), value)));
      if (response.error !== undefined) throw new Error(response.error.description);
    },
    // The stream's leader answers without confirming that it is still the leader.
    get: (key) =>
      request(
        `$JS.API.STREAM.MSG.GET.${STREAM}`,
        Buffer.from(JSON.stringify({ last_by_subj: subjectOf(key) })),
      ),
    localGet: (key) => request(`$JS.API.DIRECT.GET.${STREAM}.${subjectOf(key)}`, new Uint8Array()),
    close: () => connection.close(),
  };
}

export const open = reopening(openOne);

/** @param {string} address */
async function connected(address) {
  const [host = '', port] = address.split(':');
  const socket = connect({ host, port: Number(port), noDelay: true });
  await once(socket, 'connect');
  return socket;
}

/** @param {string} key */
function subjectOf(key) {
  return `$KV.${BUCKET}.${key}`;
}

class Connection {
  #socket;
  #inbox = `_INBOX.${Math.random().toString(36).slice(2)}`;
  #received = Buffer.alloc(0);
  /** @type {(Buffer | Uint8Array)[]} */
  #outgoing = [];
  /** @type {Map<string, { resolve: (payload: Buffer) => void, reject: (error: Error) => void }>} */
  #waiting = new Map();
  #count = 0;

  /** @param {import('node:net').Socket} socket */
  constructor(socket) {
    this.#socket = socket;
    socket.on('data', (chunk) => this.#hear(chunk));
    socket.on('error', () => {});
    socket.on('close', () => {
      for (const each of this.#waiting.values()) each.reject(new ConnectionClosed());
      this.#waiting.clear();
    });
    const options = { verbose: false, pedantic: false, headers: true, no_responders: true };
    socket.write(`CONNECT ${JSON.stringify(options)}\r\nSUB ${this.#inbox}.* 1\r\n`);
  }

  /** @param {string} subject @param {Uint8Array} payload @returns {Promise<Buffer>} */
  request = (subject, payload) =>
    new Promise((resolve, reject) => {
      if (this.#socket.destroyed) return reject(new ConnectionClosed());
      const inbox = `${this.#inbox}.${(this.#count += 1)}`;
      this.#waiting.set(inbox, { resolve, reject });
      if (this.#outgoing.length === 0) setImmediate(() => this.#flush());
      this.#outgoing.push(Buffer.from(`PUB ${subject} ${inbox} ${payload.length}\r\n`), payload, END_OF_LINE);
    });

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
    const received = Buffer.concat([this.#received, chunk]);
    let at = 0;
    for (let end = this.#take(received, at); end !== null; end = this.#take(received, at)) at = end;
    this.#received = received.subarray(at);
  }

  /**
   * Parses one message from the server. Returns the start of the next one, or null if this one is incomplete. @param
   * {Buffer} received @param {number} at
   */
  #take(received, at) {
    const lineEnd = received.indexOf(END_OF_LINE, at);
    if (lineEnd === -1) return null;
    const [kind, subject = '', , ...sizes] = received.toString('latin1', at, lineEnd).split(' ');
    const next = lineEnd + END_OF_LINE.length;
    if (kind === 'PING') this.#socket.write('PONG\r\n');
    if (kind !== 'MSG' && kind !== 'HMSG') return next;
    const end = next + Number(sizes.at(-1));
    if (received.length < end + END_OF_LINE.length) return null;
    const headerBytes = kind === 'HMSG' ? Number(sizes[0]) : 0;
    this.#response(
      subject,
      received.subarray(next, next + headerBytes),
      received.subarray(next + headerBytes, end),
    );
    return end + END_OF_LINE.length;
  }

  /** @param {string} inbox @param {Buffer} headers @param {Buffer} payload */
  #response(inbox, headers, payload) {
    const waiting = this.#waiting.get(inbox);
    this.#waiting.delete(inbox);
    // The first line has a status only for errors: 404 is "no message", 503 is "no responders".
    const status = /^NATS\/1\.0 (\d+.*)/u.exec(headers.toString('latin1'))?.[1];
    if (status === undefined) waiting?.resolve(payload);
    else waiting?.reject(new Error(`NATS answers ${status}`));
  }
}
