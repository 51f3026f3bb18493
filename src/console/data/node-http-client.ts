/** Sends all HTTP requests of the page, with the login if the user has entered one. */
import type { PollFailure } from './cluster-tracker.ts';
import { ADMIN_REQUEST_HEADER } from '../../wire/versions.ts';
import { asObject, asString } from './json.ts';

export type FetchResult = { readonly json: unknown } | { readonly failure: PollFailure };

/**
 * Request timeout: long enough for a busy node or a slow connection, and short enough to notice soon that a machine is
 * down.
 */
const TIMEOUT_MS = 3_000;
/** Error codes that mean that the login does not suffice. */
const AUTH_ERROR_CODES: ReadonlySet<unknown> = new Set(['UNAUTHENTICATED', 'PERMISSION_DENIED']);

export type Login = { readonly accessToken: string } | { readonly user: string; readonly password: string };

export class NodeHttpClient {
  /** Kept only in memory, and lost when the page is closed. */
  readonly #headers: Readonly<Record<string, string>>;
  readonly #onRefused: () => void;

  /** `onRefused` is called when the node that served the page does not accept the login. */
  constructor(login: Login | null, onRefused: () => void = () => {}) {
    this.#headers = login === null ? {} : { authorization: authorizationOf(login) };
    this.#onRefused = onRefused;
  }

  /** Sends an administrative request, without a timeout. Rejects with the node's message if it refuses. */
  async administer(address: string | null, method: 'GET' | 'POST', path: string): Promise<Response> {
    const headers = { ...this.#headers, [ADMIN_REQUEST_HEADER]: '1' };
    const response = await fetch(urlOf(address, path), { method, cache: 'no-store', headers });
    if (response.ok) return response;
    throw new Error(asString(asObject(await response.json())['message']));
  }

  /** Fetches JSON from a node. `address` is the node's HOST:PORT, or null for the node that served this page. */
  async fetchJson(address: string | null, path: string): Promise<FetchResult> {
    try {
      const response = await fetch(urlOf(address, path), {
        signal: AbortSignal.timeout(TIMEOUT_MS),
        cache: 'no-store',
        headers: this.#headers,
      });
      const json: unknown = await response.json();
      if (response.ok) return { json };
      if (response.status === 401 && address === null) this.#onRefused();
      return { failure: AUTH_ERROR_CODES.has(asObject(json)['code']) ? 'locked' : 'rejecting' };
    } catch (error) {
      if (error instanceof Error && error.name === 'TimeoutError') return { failure: 'late' };
      return { failure: (await isReachable(address)) ? 'rejecting' : 'silent' };
    }
  }
}

/**
 * Whether the node responds at all. A browser reports a CORS rejection and a network failure as the same error, so this
 * sends a `no-cors` request, which fails only in the second case.
 */
async function isReachable(address: string | null): Promise<boolean> {
  try {
    await fetch(urlOf(address, 'livez'), {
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
 * Returns the URL of a path on a node. A null `address` means the node that served the page. That node is reached at
 * the page's own URL, because the browser may reach it only through a tunnel. Other nodes are reached at their address,
 * with the page's protocol (HTTP or HTTPS).
 */
function urlOf(address: string | null, path: string): string {
  return address === null ? new URL(path, document.baseURI).href : `${location.protocol}//${address}/${path}`;
}

function authorizationOf(login: Login): string {
  if ('accessToken' in login) return `Bearer ${login.accessToken}`;
  return `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${login.user}:${login.password}`)))}`;
}
