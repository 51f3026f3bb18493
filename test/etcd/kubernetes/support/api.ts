/**
 * A client of the Kubernetes API that repeats no request. It reaches the hub through the socket of
 * `kubectl proxy`.
 */
import { Agent, type IncomingMessage, request } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

export interface ApiObject {
  readonly metadata: { readonly name: string; readonly uid: string; readonly resourceVersion: string };
}

export interface ApiList<T = ApiObject> {
  readonly metadata: { readonly resourceVersion: string };
  readonly items: readonly T[];
}

export type WatchEvent =
  | { readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'; readonly object: ApiObject }
  | { readonly type: 'ERROR'; readonly object: { readonly message: string } };

type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';

export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, body: string) {
    super(`${status} ${/"message": ?"((?:[^"\\]|\\.)*)"/u.exec(body)?.[1] ?? body.slice(0, 2_000)}`);
    this.status = status;
  }
}

export class Api {
  readonly #socketPath: string;
  readonly #agent = new Agent({ keepAlive: true });

  constructor(socketPath: string) {
    this.#socketPath = socketPath;
  }

  async text(path: string): Promise<string> {
    return await text(await this.#send('GET', path));
  }

  async get<T = ApiObject>(path: string): Promise<T> {
    return JSON.parse(await this.text(path));
  }

  async create(path: string, object: object): Promise<ApiObject> {
    return JSON.parse(await text(await this.#send('POST', path, object)));
  }

  async replace(path: string, object: object): Promise<ApiObject> {
    return JSON.parse(await text(await this.#send('PUT', path, object)));
  }

  async delete(path: string): Promise<void> {
    await text(await this.#send('DELETE', path));
  }

  /** Yields the changes of a collection after a version, until the API server ends the watch. */
  async *watch(path: string, resourceVersion: string, signal: AbortSignal): AsyncGenerator<WatchEvent> {
    const input = await this.#send('GET', `${path}?watch=true&resourceVersion=${resourceVersion}`);
    try {
      for await (const line of createInterface({ input, signal })) yield JSON.parse(line);
    } finally {
      input.on('error', () => {}).destroy();
    }
  }

  /** Returns the sum of all series of one of the API server's metrics. Rejects if it has none. */
  async metric(name: string): Promise<number> {
    const lines = (await this.text('/metrics')).split('\n').filter((line) => line.startsWith(`${name}{`));
    if (lines.length === 0) throw new Error(`the API server has no metric ${name}`);
    return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }

  async #send(method: Method, path: string, body?: object): Promise<IncomingMessage> {
    const headers = { 'content-type': 'application/json' };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ socketPath: this.#socketPath, agent: this.#agent, method, path, headers }, resolve)
        .on('error', reject)
        .end(body === undefined ? undefined : JSON.stringify(body));
    });
    const status = response.statusCode ?? 0;
    if (status >= 300) throw new ApiError(status, await text(response));
    return response;
  }
}
