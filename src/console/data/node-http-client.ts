/** Sends all HTTP requests of the page, with the login if the user has entered one. */
import { AdminClient, type ArgumentsOf, type SendRequest } from '../../admin/client.ts';
import { requestFailureKind, responseError } from '../../admin/failures.ts';
import { type ResponseOf, ROUTES, type RouteName } from '../../admin/routes.ts';
import { isProxyError } from '../../network/proxy-failures.ts';
import { encoder } from '../../wire/bytes/text-coders.ts';
import { QuorateError } from '../../wire/errors.ts';
import { CLIENT_SUBPROTOCOL, TLS_PROBE_TARGET } from '../../wire/http/handshake.ts';
import type { PollFailure } from './cluster-tracker.ts';
import type { RequestTimes } from './events-report.ts';
import { nodeClock } from './node-clock.ts';

export type PollResult<Name extends RouteName> =
  /** `via` is the address that has responded, or `ORIGIN_NODE`. */
  | { readonly json: ResponseOf<Name>; readonly via: string; readonly times: RequestTimes }
  | { readonly failure: PollFailure };

/** Stands for the address of the node that served the page. */
export const ORIGIN_NODE = 'this node';

/**
 * Request timeout: long enough for a busy node or a slow connection, and short enough to notice soon that a
 * host is down.
 */
const TIMEOUT_MS = 3_000;
/** Error codes that mean that the login does not suffice. */
const AUTH_ERROR_CODES: ReadonlySet<unknown> = new Set(['UNAUTHENTICATED', 'PERMISSION_DENIED']);

export type LoginCredentials =
  { readonly accessToken: string } | { readonly user: string; readonly password: string };

export class NodeHttpClient {
  readonly admin: AdminClient;
  readonly sendsPlaintextCredentials: boolean;
  readonly #onRejected: () => void;

  /**
   * The login is kept only in memory, and lost when the page is closed. `onRejected` is called when the node
   * that served the page does not accept it.
   */
  constructor(login: LoginCredentials | null, onRejected: () => void = () => {}) {
    this.admin = new AdminClient({ send: createRequestSender(login) });
    this.sendsPlaintextCredentials = login !== null && location.protocol !== 'https:';
    this.#onRejected = onRejected;
  }

  /** Reads from a node, and never rejects. `node` is its HOST:PORT, or `ORIGIN_NODE`. */
  async poll<Name extends RouteName>(
    node: string,
    name: Name,
    params: ArgumentsOf<Name>,
  ): Promise<PollResult<Name>> {
    const sentAt = performance.now();
    try {
      const json = await this.admin.call(name, params, { node, timeoutMs: TIMEOUT_MS });
      return { json, via: node, times: { sentAt, receivedAt: performance.now() } };
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
      if (requestFailureKind(error) === 'late') return { failure: 'late' };
      if (requestFailureKind(error) === 'unreachable') {
        return { failure: (await isReachable(node)) ? 'rejecting' : 'unreachable' };
      }
      // The response of a proxy shows neither that the node runs, nor that it rejects the login.
      if (isProxyError(error)) return { failure: 'unreachable' };
      if (error.code === 'UNAUTHENTICATED' && node === ORIGIN_NODE) this.#onRejected();
      return { failure: AUTH_ERROR_CODES.has(error.code) ? 'locked' : 'rejecting' };
    }
  }
}

function createRequestSender(login: LoginCredentials | null): SendRequest {
  const authorization = login === null ? {} : { authorization: authorizationOf(login) };
  return async ({ node, method, target, headers, body, signal }) => {
    const sentMs = Date.now();
    const response = await fetch(urlOf(node, target), {
      method,
      signal,
      cache: 'no-store',
      redirect: 'manual',
      headers: { ...headers, ...authorization },
      body: body?.slice() ?? null,
    });
    if (node === ORIGIN_NODE) nodeClock.adjust(response.headers.get('date'), sentMs);
    return { status: statusOf(response), body: piecesOf(response) };
  };
}

/** A browser hides the status and the target of a redirect that it has not followed. */
function statusOf({ type, status }: Response): number {
  return type === 'opaqueredirect' ? 302 : status;
}

/**
 * Returns why a WebSocket cannot get through to the node that served the page. Returns null if it can, or if
 * nothing responds at all.
 *
 * A browser hides the response to a failed handshake. A POST carries the same `Origin` and `Host`, so it is
 * rejected for the same reason, and its response is readable. A node that accepts both headers responds to
 * the probe with 401.
 */
export async function findConnectionProblem(): Promise<string | null> {
  const url = urlOf(ORIGIN_NODE, TLS_PROBE_TARGET);
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await fetch(url, { method: 'POST', redirect: 'manual', signal });
    const error = responseError(statusOf(response), await response.text());
    if (!response.ok && (isProxyError(error) || error.code !== 'UNAUTHENTICATED')) return error.message;
  } catch {
    return null;
  }
  if (await opensWebSocket(url.replace('http', 'ws'))) return null;
  return 'HTTP requests reach the node, but WebSockets do not; a proxy must forward the Upgrade and Connection headers';
}

/**
 * Returns whether a WebSocket handshake succeeds. A node accepts this probe even while it is not serving, and
 * then closes the connection.
 */
function opensWebSocket(url: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = new WebSocket(url, CLIENT_SUBPROTOCOL);
    socket.addEventListener('open', () => resolve(true));
    socket.addEventListener('close', () => resolve(false));
  });
}

/** Not every browser can iterate over a stream. */
async function* piecesOf({ body }: Response): AsyncGenerator<Uint8Array> {
  if (body === null) return;
  const reader = body.getReader();
  for (let piece = await reader.read(); !piece.done; piece = await reader.read()) yield piece.value;
}

/**
 * Whether the node responds at all. A browser reports a CORS rejection and a network failure as the same
 * error, so this sends a `no-cors` request, which fails only in the second case.
 */
async function isReachable(node: string): Promise<boolean> {
  try {
    await fetch(urlOf(node, ROUTES.live.path), {
      mode: 'no-cors',
      signal: AbortSignal.timeout(TIMEOUT_MS),
      cache: 'no-store',
    });
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns the URL of a path on a node. The node that served the page is reached at
 * the page's own URL, because the browser may reach it only through a tunnel. Other nodes are reached at
 * their address, with the page's protocol (HTTP or HTTPS).
 */
function urlOf(node: string, path: string): string {
  return node === ORIGIN_NODE
    ? new URL(`.${path}`, document.baseURI).href
    : `${location.protocol}//${node}${path}`;
}

function authorizationOf(login: LoginCredentials): string {
  if ('accessToken' in login) return `Bearer ${login.accessToken}`;
  return `Basic ${encoder.encode(`${login.user}:${login.password}`).toBase64()}`;
}
