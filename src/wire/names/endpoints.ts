import { findMisleadingText } from '../../base/misleading-text.ts';
import { DEFAULT_CLIENT_PORT } from '../defaults.ts';
import { invalidArgumentError, type QuorateError } from '../errors.ts';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
  /** The path prefix under which a reverse proxy serves the node, such as `/kv`. It has no trailing slash. */
  readonly path?: string;
}

const SCHEME = 'quorate://';
/** The URL scheme for connections over TLS. */
const SECURE_SCHEME = 'quorates://';

/** The default endpoints: the addresses of the local cluster that `quorate demo` starts. */
export const DEFAULT_ENDPOINTS = `${SCHEME}127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420`;

export function hasTlsScheme(url: string): boolean {
  return url.startsWith(SECURE_SCHEME);
}

/** Ends a URL whose client may use only the addresses in it. It is the only parameter of a URL. */
export const NO_DISCOVERY = '?discover=false';

export function allowsDiscovery(url: string): boolean {
  return !url.trimEnd().endsWith(NO_DISCOVERY);
}

/**
 * The scheme and the login of a URL. The login extends to the last @, so that no part of a password counts as
 * a host.
 */
const LOGIN = /^([^:@]*:\/\/)?(.*)@/su;

export function stripUrlCredentials(url: string): string {
  return url.replace(LOGIN, '$1');
}

/**
 * Returns the login of a URL such as `quorate://ann:secret@a,b` as `NAME` or `NAME:PASSWORD`, with its
 * escapes decoded.
 */
export function credentialsFromUrl(url: string): string | undefined {
  const login = LOGIN.exec(url)?.[2];
  try {
    return login === undefined ? undefined : decodeURIComponent(login);
  } catch {
    throw invalidUrlError('invalid escape in URL credentials; encode % as %25');
  }
}

/** An address, a path that needs no escaping, and an optional trailing slash. */
const WITH_PATH = /^([^/]+)((?:\/[\w.~%:+-]+)*)\/?$/u;

/**
 * Parses a list of endpoints such as `quorate://a:7400,b,[::1]:7410,proxy:80/kv`. The scheme is optional.
 * Throws INVALID_ARGUMENT with a message that names the invalid part, unless that may be a password. The
 * caller removes a login first.
 */
export function parseEndpoints(url: string): readonly Endpoint[] {
  const scheme = [SCHEME, SECURE_SCHEME].find((each) => url.startsWith(each));
  const list = url.trimEnd().slice(scheme?.length, allowsDiscovery(url) ? undefined : -NO_DISCOVERY.length);
  const [other] = /^[a-z]+:\/\//u.exec(list) ?? [];
  if (other !== undefined) {
    throw invalidUrlError(`unsupported URL scheme ${other}; use ${SCHEME}, or ${SECURE_SCHEME} for TLS`);
  }
  if (/[@?=]/u.test(list)) {
    throw invalidUrlError(
      `the only URL parameter is ${NO_DISCOVERY}; specify credentials as ${SCHEME}NAME:PASSWORD@HOST`,
    );
  }
  return list.split(',').map((part) => {
    if (part.trim() === '') throw invalidUrlError(`an address is missing in "${url}"`);
    const [, address = part.trim(), path = ''] = WITH_PATH.exec(part.trim()) ?? [];
    const endpoint = { ...parseEndpoint(address), ...(path !== '' && { path }) };
    // Let the URL parser check the host: `10.0.0.256` and `foo^bar` look like host names, but WebSocket
    // rejects them.
    if (URL.canParse(`ws://${formatEndpoint(endpoint)}`)) return endpoint;
    throw invalidEndpointError(address, 'invalid host name or IP address');
  });
}

/** Parses `host`, `host:port` or `[ipv6]:port`. */
export function parseEndpoint(text: string, defaultPort: number = DEFAULT_CLIENT_PORT): Endpoint {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^\s:/?#@[\]]+))(?::(\d{1,5}))?$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  if (host === undefined) throw invalidEndpointError(text, 'use host:port, with an IPv6 address in brackets');
  const port = match?.[3] === undefined ? defaultPort : Number(match[3]);
  if (port < 1 || port > 65_535) throw invalidEndpointError(text, 'the port must be from 1 to 65535');
  return { host, port };
}

/** Returns `host:port` and the path, if any, with an IPv6 address in brackets. */
export function formatEndpoint({ host, port, path = '' }: Endpoint): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}${path}`;
}

function invalidEndpointError(text: string, rule: string): QuorateError {
  // If the host was forgotten, a password stands in the place of the port.
  const shown = text.replace(/^([^:[]+:)(?!\d{0,5}$).*/su, '$1…');
  // What looks like the name of a variable may be part of that password.
  const problem = findMisleadingText(text)?.replace(
    /contains the unexpanded variable .*/su,
    'has an unexpanded variable',
  );
  return invalidUrlError(
    `"${shown}" is not a valid endpoint: ${problem === undefined ? rule : `it ${problem}`}`,
  );
}

function invalidUrlError(message: string): QuorateError {
  return invalidArgumentError(message, `for example ${DEFAULT_ENDPOINTS}`);
}

/** Names each reason once, after the addresses that failed for it: `a:1, b:1: rejected; c:1: no response`. */
export function describeFailures(
  failures: readonly (readonly [address: string, reason: string])[],
  separator = ': ',
): string {
  const addresses = new Map<string, string[]>();
  for (const [address, text] of failures) {
    // Node.js puts the address or host into its messages too: `connect ECONNREFUSED 127.0.0.1:7400`.
    const reason = text.replace(` ${address}`, '').replace(/^(getaddrinfo \w+) .*/u, '$1');
    addresses.getOrInsert(reason, []).push(address);
  }
  return [...addresses].map(([reason, all]) => all.join(', ') + separator + reason).join('; ');
}
