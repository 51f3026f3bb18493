/**
 * Holds a cluster's endpoints and credentials, as given by flags or environment variables, and sends HTTP requests to
 * its nodes.
 */
import { Agent, request } from 'node:http';
import type { ClientRequest, IncomingMessage } from 'node:http';
import { Agent as SecureAgent, request as requestSecurely } from 'node:https';
import { lookup } from '../../client/dns-lookup.ts';
import type { ConnectOptions } from '../../client/index.ts';
import { readTlsFolder } from '../../client/tls-folder.ts';
import { ERROR_CODES, QuorateError } from '../../wire/errors.ts';
import { hasTlsScheme } from '../../wire/names/endpoints.ts';
import { ADMIN_REQUEST_HEADER } from '../../wire/versions.ts';
import type { ErrorCode, ErrorDetails } from '../../wire/errors.ts';

export interface ConnectionSettings {
  readonly endpoints: string;
  /** The path of a folder with TLS certificates. */
  readonly tls?: string;
  readonly accessToken?: string;
  /** `NAME:PASSWORD`. */
  readonly user?: string;
  /** Keeps connections open between requests. Without it, each request has a connection of its own. */
  readonly agent?: Agent;
}

/** Returns settings whose requests reuse their connections. An idle connection does not keep the process alive. */
export function keptAlive(connection: ConnectionSettings): ConnectionSettings {
  return { ...connection, agent: new (isSecure(connection) ? SecureAgent : Agent)({ keepAlive: true }) };
}

export function isSecure({ endpoints, tls, accessToken }: ConnectionSettings): boolean {
  return tls !== undefined || accessToken !== undefined || hasTlsScheme(endpoints);
}

export function credentialsOf({
  tls,
  accessToken,
  user,
}: ConnectionSettings): Pick<ConnectOptions, 'tls' | 'accessToken' | 'user' | 'password'> {
  const [name, ...password] = user?.split(':') ?? [];
  return {
    ...(tls === undefined ? {} : { tls }),
    ...(accessToken === undefined ? {} : { accessToken }),
    ...(name === undefined ? {} : { user: name, password: password.join(':') }),
  };
}

/** A GET, a POST without a body, or a POST with one. */
export type HttpMethod = 'GET' | 'POST' | { readonly body: string | Uint8Array };

/**
 * Sends an HTTP request to the node whose client address (`host:port`) is `client`. It does not use `fetch`, which
 * blocks some ports that a node may listen on.
 */
export function sendHttpRequest(
  connection: ConnectionSettings,
  client: string,
  path: string,
  signal: AbortSignal,
  onResponse: (response: IncomingMessage) => void,
  how: HttpMethod = 'GET',
): ClientRequest {
  const { tls, accessToken, user, agent = false } = connection;
  const [method, body] = typeof how === 'string' ? [how, undefined] : ['POST', how.body];
  const headers = {
    [ADMIN_REQUEST_HEADER]: '1',
    ...(accessToken === undefined ? {} : { authorization: `Bearer ${accessToken}` }),
    ...(user === undefined ? {} : { authorization: `Basic ${Buffer.from(user).toString('base64')}` }),
  };
  const options = { method, signal, headers, lookup, agent } as const;
  if (!isSecure(connection)) {
    return request(`http://${client}${path}`, options, onResponse).end(body);
  }
  const { ca, cert, key } = tls === undefined ? {} : readTlsFolder(tls);
  return requestSecurely(`https://${client}${path}`, { ...options, ca, cert, key }, onResponse).end(body);
}

/** Converts the body of an HTTP error response to a QuorateError. */
export async function readErrorResponse(
  response: IncomingMessage,
  details: ErrorDetails = {},
): Promise<QuorateError> {
  const chunks: Buffer[] = [];
  for await (const chunk of response) if (Buffer.isBuffer(chunk)) chunks.push(chunk);
  const text = Buffer.concat(chunks).toString('utf8');
  const body = parseErrorBody(text);
  if (body !== null)
    return new QuorateError(body.code, body.message, { outcome: body.outcome, details: body.details });
  const message = `the node returned HTTP ${response.statusCode}: ${text.trim()}`;
  return new QuorateError('UNAVAILABLE', message, { details });
}

function parseErrorBody(text: string): Pick<QuorateError, 'code' | 'message' | 'outcome' | 'details'> | null {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value !== 'object' || value === null || !('code' in value) || !('message' in value))
      return null;
    const code = Object.keys(ERROR_CODES).find((each): each is ErrorCode => each === value.code);
    // The user is warned that a request may have taken effect only if the node says so.
    const outcome = 'outcome' in value && value.outcome === 'unknown' ? 'unknown' : 'not-applied';
    return code === undefined
      ? null
      : { code, message: String(value.message), outcome, details: hintDetailsOf(value) };
  } catch {
    return null;
  }
}

function hintDetailsOf(error: object): ErrorDetails {
  const details = 'details' in error ? error.details : null;
  const hasHint = typeof details === 'object' && details !== null && 'hint' in details;
  return hasHint ? { hint: String(details.hint) } : {};
}

/** The largest response is that with the access rules. */
const MAX_BODY_BYTES = 8 * 1024 * 1024;

/** Sends an HTTP request to a node and returns the response body. Rejects with the node's error unless it is a 200. */
export async function fetchResponseBody(
  connection: ConnectionSettings,
  client: string,
  path: string,
  signal: AbortSignal,
  method: HttpMethod = 'GET',
): Promise<string> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    sendHttpRequest(connection, client, path, signal, resolve, method).on('error', reject);
  });
  if (response.statusCode !== 200) throw await readErrorResponse(response);
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    if (!Buffer.isBuffer(chunk)) continue;
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > MAX_BODY_BYTES) throw new Error('its response is too long for a Quorate node');
  }
  return Buffer.concat(chunks).toString('utf8');
}
