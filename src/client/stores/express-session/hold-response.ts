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

/** In an outage or a full store, the save takes until its deadline. The page should not wait that long. */
const MAX_HOLD_MS = 1_000;

/** Buffers the response of the request that a session belongs to, until the returned function is called. */
export function holdResponse(session: {
  readonly cookie: unknown;
  readonly req?: { res?: Response };
}): () => void {
  let response = session.req?.res;
  const release = (): void => {
    clearTimeout(timer);
    // Ending a response flushes it, and its connection may already serve the next one.
    if (response?.writableEnded !== true) response?.uncork?.();
    response = undefined;
  };
  const timer = setTimeout(release, MAX_HOLD_MS);
  response?.cork?.();
  return release;
}
