/** A cluster's endpoints and credentials, as given by flags or environment variables. */
import { Agent } from 'node:http';
import { Agent as SecureAgent } from 'node:https';

import type { ConnectOptions } from '../../client/index.ts';
import { hasTlsScheme } from '../../wire/names/endpoints.ts';

export interface ConnectionSettings {
  readonly endpoints: string;
  /** The path of a directory with TLS certificates. */
  readonly tls?: string;
  readonly accessToken?: string;
  /** `NAME:PASSWORD`. */
  readonly user?: string;
  /** Keeps connections open between requests. Without it, each request has a connection of its own. */
  readonly agent?: Agent;
}

export interface RequestContext {
  readonly connection: ConnectionSettings;
  readonly timeoutMs: number;
}

/**
 * Returns settings whose requests reuse their connections. An idle connection does not keep the process
 * alive.
 */
export function withKeepAlive(connection: ConnectionSettings): ConnectionSettings {
  return { ...connection, agent: new (isSecure(connection) ? SecureAgent : Agent)({ keepAlive: true }) };
}

export function isSecure({ endpoints, tls, accessToken }: ConnectionSettings): boolean {
  return tls !== undefined || accessToken !== undefined || hasTlsScheme(endpoints);
}

export function sendsPlaintextPassword(connection: ConnectionSettings): boolean {
  return connection.user !== undefined && !isSecure(connection);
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
