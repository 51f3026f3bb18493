/**
 * `express-session` sends the headers of a response while it saves the session, and a browser follows a
 * redirect as soon as it has them. Another instance of the application could then miss the login, so the
 * response is buffered until the save has committed.
 */

/** The part of Node's `ServerResponse` that is needed. A session that no request has loaded has none. */
interface Response {
  readonly writableEnded?: boolean;
  cork?(): void;
  uncork?(): void;
}

/**
 * The total time for which one response is held. In an outage or a full store, a save takes until its
 * deadline, and a stream of events may save the session again and again.
 */
const MAX_HOLD_MS = 1_000;

const HOLDS = new WeakMap<Response, ResponseHold>();

/** Buffers the response of the request that a session belongs to, until the returned function is called. */
export function holdResponse(session: {
  readonly cookie: unknown;
  readonly req?: { res?: Response };
}): () => void {
  const response = session.req?.res;
  if (response === undefined) return () => {};
  return HOLDS.getOrInsertComputed(response, () => new ResponseHold(response)).add();
}

/** Keeps a response corked while it has pending saves and time left. */
class ResponseHold {
  readonly #response: Response;
  #saves = 0;
  #leftMs = MAX_HOLD_MS;
  #corked: { readonly atMs: number; readonly timer: ReturnType<typeof setTimeout> } | null = null;

  constructor(response: Response) {
    this.#response = response;
  }

  add(): () => void {
    this.#saves += 1;
    if (this.#saves === 1 && this.#leftMs > 0) {
      this.#corked = { atMs: performance.now(), timer: setTimeout(() => this.#uncork(), this.#leftMs) };
      this.#response.cork?.();
    }
    return () => {
      this.#saves -= 1;
      if (this.#saves === 0) this.#uncork();
    };
  }

  #uncork(): void {
    if (this.#corked === null) return;
    clearTimeout(this.#corked.timer);
    this.#leftMs -= performance.now() - this.#corked.atMs;
    this.#corked = null;
    // Ending a response flushes it, and its connection may already serve the next one.
    if (this.#response.writableEnded !== true) this.#response.uncork?.();
  }
}
