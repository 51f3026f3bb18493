import { once } from 'node:events';
import { WebSocket } from 'ws';

/**
 * @typedef {{ functionName: string, url: string, lineNumber: number }} CallFrame
 * @typedef {{ id: number, callFrame: CallFrame, children?: readonly number[] }} ProfileNode
 * @typedef {{ nodes: readonly ProfileNode[], samples: readonly number[], timeDeltas: readonly number[],
 *   startTime: number, endTime: number }} Profile times in microseconds
 */

const INTERVAL_US = 250;

/** Records profiles of a running Node process through its inspector. */
export class Inspector {
  #socket;
  #count = 0;

  /** @param {WebSocket} socket */
  constructor(socket) {
    this.#socket = socket;
  }

  /** @param {string} url that the process printed */
  static async open(url) {
    const socket = new WebSocket(url, { perMessageDeflate: false });
    await once(socket, 'open');
    return new Inspector(socket);
  }

  async startProfile(intervalUs = INTERVAL_US) {
    await this.#ask('Profiler.enable');
    await this.#ask('Profiler.setSamplingInterval', { interval: intervalUs });
    await this.#ask('Profiler.start');
  }

  /** Also disconnects from the process. @returns {Promise<Profile>} */
  async stopProfile() {
    const { profile } = await this.#ask('Profiler.stop');
    this.#socket.close();
    return profile;
  }

  /** One request at a time. @param {string} method @param {object} [params] */
  async #ask(method, params = {}) {
    this.#count += 1;
    const response = once(this.#socket, 'message');
    this.#socket.send(JSON.stringify({ id: this.#count, method, params }));
    const [data] = await response;
    const { error, result } = JSON.parse(String(data));
    if (error !== undefined) throw new Error(`${method}: ${error.message}`);
    return result;
  }
}
