/** Sends all HTTP requests of the page, with the access token if the user has entered one. */
import type { PollFailure } from './cluster-tracker.ts';
import { asObject } from './json.ts';

export type FetchResult = { readonly json: unknown } | { readonly failure: PollFailure };

/**
 * Request timeout: long enough for a busy node or a slow connection, and short enough to notice soon that a machine is
 * down.
 */
const TIMEOUT_MS = 3_000;
/** Error codes for which the page asks the user for another access token. */
const AUTH_ERROR_CODES: ReadonlySet<unknown> = new Set(['UNAUTHENTICATED', 'PERMISSION_DENIED']);

export class NodeHttpClient {
  /** The user's access token. It is kept only in memory, and lost when the page is closed. */
  #token: string | null = null;

  setToken(token: string): void {
    this.#token = token;
  }

  /** Fetches JSON from a node. `address` is the node's HOST:PORT, or null for the node that served this page. */
  async fetchJson(address: string | null, path: string): Promise<FetchResult> {
    try {
      const response = await fetch(urlOf(address, path), {
        signal: AbortSignal.timeout(TIMEOUT_MS),
        cache: 'no-store',
        headers: this.#token === null ? {} : { authorization: `Bearer ${this.#token}` },
      });
      const json: unknown = await response.json();
      if (response.ok) return { json };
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
