import { once } from 'node:events';
import { WebSocket } from 'ws';

export type CallFrame = { functionName: string; url: string; lineNumber: number };

export type ProfileNode = { id: number; callFrame: CallFrame; children?: readonly number[] };

/** Times in microseconds */
export type Profile = {
  nodes: readonly ProfileNode[];
  samples: readonly number[];
  timeDeltas: readonly number[];
  startTime: number;
  endTime: number;
};

const INTERVAL_US = 250;

/** Records profiles of a running Node process through its inspector. */
export class Inspector {
  #socket;
  #count = 0;

  constructor(socket: WebSocket) {
    this.#socket = socket;
  }

  /** @param url that the process printed */
  static async open(url: string) {
    const socket = new WebSocket(url, { perMessageDeflate: false });
    await once(socket, 'open');
    return new Inspector(socket);
  }

  async startProfile(intervalUs = INTERVAL_US) {
    await this.#ask('Profiler.enable');
    await this.#ask('Profiler.setSamplingInterval', { interval: intervalUs });
    await this.#ask('Profiler.start');
  }

  /** Also disconnects from the process. */
  async stopProfile(): Promise<Profile> {
    const { profile } = await this.#ask('Profiler.stop');
    this.#socket.close();
    return profile;
  }

  /** One request at a time. */
  async #ask(method: string, params: object = {}) {
    this.#count += 1;
    const response = once(this.#socket, 'message');
    this.#socket.send(JSON.stringify({ id: this.#count, method, params }));
    const [data] = await response;
    const { error, result } = JSON.parse(String(data));
    if (error !== undefined) throw new Error(`${method}: ${error.message}`);
    return result;
  }
}
