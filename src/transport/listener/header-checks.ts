/**
 * Checks the headers of a request before a port accepts it, to protect the node from malicious web pages. A
 * request with an `Origin` header is accepted only from the allowed origins, which prevents cross-site
 * WebSocket hijacking. A request with an unknown `Host` is rejected, which prevents DNS rebinding, unless the
 * port exempts it. All functions are pure.
 */

import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';

import type { ErrorCode } from '../../wire/errors.ts';
import { canonicalHost } from '../../wire/names/networks.ts';

export interface HeaderRules {
  readonly subprotocol: string;
  /**
   * The accepted values of the `Origin` header, exactly as browsers send them: `https://console.example.org`.
   */
  readonly allowedOrigins: readonly string[];
  /**
   * The host names, without a port, that the `Host` header may contain. IP addresses and `localhost` are
   * always allowed.
   */
  readonly allowedHosts: readonly string[];
  /**
   * Returns true to allow a host name that is not in `allowedHosts`, such as a name in the node's
   * certificate. `host` is in lower case.
   */
  readonly isOwnHost?: (host: string) => boolean;
  /**
   * Returns true for a plain HTTP request that may have any `Host`, provided that it has no `Origin`. After
   * DNS rebinding, a page can send a GET without that header and read the response, but a browser adds the
   * header to every POST. So only POST requests and requests for public information may be exempted.
   */
  readonly acceptsAnyHost?: (request: { readonly method: string; readonly url: string }) => boolean;
  /**
   * Whether web pages from `origin` get read-only access: they may send GET requests, but cannot open a
   * WebSocket.
   */
  readonly mayRead?: (origin: string) => boolean;
  /** Whether a page was served by the cluster itself. It is accepted like one of `allowedOrigins`. */
  readonly isConsole?: (origin: string, host: string | undefined) => boolean;
}

export interface HttpRejection {
  readonly status: number;
  readonly code: ErrorCode;
  readonly message: string;
  /** The JSON body of the response, for a client that does not understand `{ code, message }`. */
  readonly body?: object;
  /** True if the `Host` or `Origin` header names something that the port does not know. */
  readonly isUnknownName?: true;
}

/** Checks the headers of a plain HTTP request. Returns the rejection, or null if the request is accepted. */
export function checkRequestHeaders(
  headers: IncomingHttpHeaders,
  rules: HeaderRules,
  method = 'GET',
  url = '/',
): HttpRejection | null {
  const mayRead = method === 'GET' || method === 'OPTIONS' ? rules.mayRead : undefined;
  // A request with an `Origin` is never exempt, because `isConsole` trusts an origin that matches the `Host`.
  const isExempt = headers.origin === undefined && rules.acceptsAnyHost?.({ method, url }) === true;
  return (
    (isExempt ? null : checkHost(headers.host, rules)) ??
    checkOrigin(headers, rules, mayRead) ??
    checkCrossSiteEmbedding(headers)
  );
}

export function checkUpgradeHeaders(headers: IncomingHttpHeaders, rules: HeaderRules): HttpRejection | null {
  return checkHost(headers.host, rules) ?? checkOrigin(headers, rules) ?? checkSubprotocol(headers, rules);
}

/**
 * Rejects a request with several `Host` headers, because a proxy and the node might each use a different
 * header (RFC 9112, section 3.2).
 */
export function checkSingleHost(rawHeaders: readonly string[]): HttpRejection | null {
  const hosts = rawHeaders.filter((name, at) => at % 2 === 0 && name.toLowerCase() === 'host');
  if (hosts.length < 2) return null;
  return { status: 400, code: 'INVALID_ARGUMENT', message: 'the request has more than one Host header' };
}

/** Rejects an HTTP/1.1 request without a `Host` header (RFC 9112, section 3.2). */
export function checkHostPresent(httpVersion: string, { host }: IncomingHttpHeaders): HttpRejection | null {
  if (httpVersion !== '1.1' || host !== undefined) return null;
  return { status: 400, code: 'INVALID_ARGUMENT', message: 'the request has no Host header' };
}

function checkHost(header: string | undefined, rules: HeaderRules): HttpRejection | null {
  // Accept a request without `Host`, which HTTP/1.0 allows. Load balancers' health checks omit it; browsers
  // never do.
  if (header === undefined) return null;
  const host = hostOf(header);
  if (host !== null && (isIP(host) !== 0 || host === 'localhost' || allowsHost(rules, host))) return null;
  return unknownNameRejection(
    `${quote(host) ?? 'the name in the Host header'} is neither an IP address nor an allowed host; ` +
      'add the name to --allowed-hosts, or connect by IP address',
  );
}

function unknownNameRejection(message: string): HttpRejection {
  return { status: 403, code: 'INVALID_ARGUMENT', message, isUnknownName: true };
}

/**
 * Quotes a header for a status line or a log. Returns null if it is missing, too long, or has unusual
 * characters.
 */
function quote(header: string | null | undefined): string | null {
  return /^[\w.:/[\]-]{1,253}$/u.test(header ?? '') ? `"${header}"` : null;
}

function allowsHost(rules: HeaderRules, host: string): boolean {
  return (
    rules.allowedHosts.some((allowed) => canonicalHost(allowed) === host) || rules.isOwnHost?.(host) === true
  );
}

/**
 * Extracts the host from a `Host` header such as `a`, `a:1` or `[::1]:1`, in canonical form and without port
 * or brackets. Returns null if the header is malformed.
 */
function hostOf(header: string): string | null {
  const match = /^(?:\[([0-9a-f:.]+)\]|([^\s:/?#@[\]]+))(?::\d{1,5})?$/iu.exec(header);
  const host = match?.[1] ?? match?.[2];
  return host === undefined ? null : canonicalHost(host);
}

function checkOrigin(
  headers: IncomingHttpHeaders,
  { allowedOrigins, isConsole = () => false }: HeaderRules,
  mayRead: HeaderRules['mayRead'] = () => false,
): HttpRejection | null {
  // Clients of WebSocket version 8, which ws still supports, send `Sec-WebSocket-Origin` instead of `Origin`.
  const { origin: plain, 'sec-websocket-origin': old } = headers;
  if (plain === undefined && old === undefined) return null;
  const origins = [plain, old].flat().filter((each) => each !== undefined);
  const isAccepted = (origin: string): boolean =>
    allowedOrigins.includes(origin) || mayRead(origin) || isConsole(origin, headers.host);
  const rejected = origins.find((origin) => !isAccepted(origin));
  if (rejected === undefined) return null;
  return unknownNameRejection(
    `the Origin ${quote(rejected) ?? 'header'} is not allowed for the Host ${quote(headers.host) ?? 'header'}; ` +
      'a proxy must forward the Host header with its port (nginx: proxy_set_header Host $http_host), ' +
      'and other trusted pages belong in --allowed-origins',
  );
}

/**
 * Rejects the requests that a browser sends when a page of another site embeds a URL of this node as an
 * image, script or frame. These requests have no `Origin` header, so the origin check misses them. Such a
 * page cannot read the responses. But it could make the node take snapshots repeatedly, or learn from load
 * errors which keys exist. Ordinary links to the node are allowed.
 */
function checkCrossSiteEmbedding(headers: IncomingHttpHeaders): HttpRejection | null {
  const site = headers['sec-fetch-site'];
  const isCrossOrigin = site === 'cross-site' || site === 'same-site';
  if (!isCrossOrigin || headers.origin !== undefined || headers['sec-fetch-dest'] === 'document') return null;
  return {
    status: 403,
    code: 'INVALID_ARGUMENT',
    message: 'cross-origin embedding is not allowed',
  };
}

function checkSubprotocol(headers: IncomingHttpHeaders, rules: HeaderRules): HttpRejection | null {
  const offered = headers['sec-websocket-protocol']?.split(',').map((each) => each.trim()) ?? [];
  if (offered.includes(rules.subprotocol)) return null;
  return {
    status: 400,
    code: 'PROTOCOL_MISMATCH',
    message: `this port requires the WebSocket subprotocol ${rules.subprotocol}; the versions are incompatible, or the client and peer ports are swapped`,
  };
}
