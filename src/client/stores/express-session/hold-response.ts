/**
 * `express-session` sends the headers of a response while it saves the session, and a browser follows a
 * redirect as soon as it has them. Another instance of the application could then miss the login, so the
 * response is buffered until the save has committed.
 */

/** The part of Node's `ServerResponse` that is needed. */
interface Response {
  readonly writableEnded?: boolean;
  readonly req?: { readonly httpVersionMajor: number };
  readonly socket?: Socket | null;
  cork?(): void;
  uncork?(): void;
  prependOnceListener?(event: 'finish', listener: () => void): unknown;
}

interface Socket {
  readonly writableCorked: number;
  uncork: () => void;
  destroy: (error?: Error) => unknown;
}

/** A session that no request has loaded has no `req`. */
export interface SessionOfRequest {
  readonly cookie: unknown;
  readonly req?: { res?: Response };
}

/**
 * The total time for which one response is held. In an outage or a full store, a save takes until its
 * deadline, and a stream of events may save the session again and again.
 */
export const MAX_HOLD_MS = 1_000;

const HOLDS = new WeakMap<Response, ResponseHold>();

/** Buffers the response of the request that a session belongs to, until the returned function is called. */
export function holdResponse(session: SessionOfRequest): () => void {
  const response = session.req?.res;
  if (response === undefined) return () => {};
  return HOLDS.getOrInsertComputed(response, () => new ResponseHold(response)).add();
}

/** Keeps a response corked while it has pending saves and time left. */
class ResponseHold {
  readonly #response: Response;
  #saves = 0;
  #leftMs = MAX_HOLD_MS;
  #corked: {
    readonly atMs: number;
    readonly timer: ReturnType<typeof setTimeout>;
    readonly uncork: () => void;
  } | null = null;

  constructor(response: Response) {
    this.#response = response;
    // A response that was sent before the save can finish during it, and its socket then serves the next one.
    response.prependOnceListener?.('finish', () => this.#uncork());
  }

  add(): () => void {
    this.#saves += 1;
    if (this.#saves === 1 && this.#leftMs > 0 && this.#response.writableEnded !== true) {
      const timer = setTimeout(() => this.#uncork(), this.#leftMs);
      this.#corked = { atMs: performance.now(), timer, uncork: cork(this.#response) };
    }
    return () => {
      this.#saves -= 1;
      if (this.#saves === 0) this.#uncork();
    };
  }

  #uncork(): void {
    if (this.#corked === null) return;
    const { atMs, timer, uncork } = this.#corked;
    this.#corked = null;
    clearTimeout(timer);
    this.#leftMs -= performance.now() - atMs;
    uncork();
  }
}

/**
 * Corks a response until the returned function is called, even if it ends before that. `end` uncorks the
 * socket, so the socket keeps its last cork. The response itself ends as usual: `headersSent`,
 * `writableEnded` and the errors of a second send are unaffected.
 */
function cork(response: Response): () => void {
  // The responses of HTTP/2 share their socket.
  const socket = response.req?.httpVersionMajor === 1 ? response.socket : null;
  response.cork?.();
  const releaseSocket = socket ? keepCorked(socket, response) : undefined;
  return () => {
    releaseSocket?.();
    if (response.writableEnded !== true) response.uncork?.();
  };
}

function keepCorked(socket: Socket, response: Response): () => void {
  const { uncork, destroy } = socket;
  let isDestroyPending = false;
  socket.uncork = () => {
    if (socket.writableCorked > 1) uncork.call(socket);
  };
  // Express after a second send, and `server.close`, assume that an ended response has left the socket.
  socket.destroy = (error) => {
    if (error || response.writableEnded !== true) return destroy.call(socket, error);
    isDestroyPending = true;
    return socket;
  };
  return () => {
    Object.assign(socket, { uncork, destroy });
    if (response.writableEnded === true) socket.uncork();
    if (isDestroyPending) socket.destroy();
  };
}
