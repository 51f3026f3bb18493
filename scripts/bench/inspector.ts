import { once } from 'node:events';
import { WebSocket } from 'ws';

export interface CallFrame {
  readonly functionName: string;
  readonly url: string;
  readonly lineNumber: number;
}

export interface ProfileNode {
  readonly id: number;
  readonly callFrame: CallFrame;
  readonly children?: readonly number[];
}

/** A CPU profile of V8. Times are in microseconds. */
export interface Profile {
  readonly nodes: readonly ProfileNode[];
  readonly samples: readonly number[];
  readonly timeDeltas: readonly number[];
  readonly startTime: number;
  readonly endTime: number;
}

const INTERVAL_US = 250;

/** Records profiles of a running Node process through its inspector. */
export class Inspector {
  readonly #socket: WebSocket;
  #count = 0;

  constructor(socket: WebSocket) {
    this.#socket = socket;
  }

  /** Connects to the inspector URL that the process printed. */
  static async open(url: string): Promise<Inspector> {
    const socket = new WebSocket(url, { perMessageDeflate: false });
    await once(socket, 'open');
    return new Inspector(socket);
  }

  async startProfile(intervalUs = INTERVAL_US): Promise<void> {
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
