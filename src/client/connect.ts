import { invalidArgumentError } from '../wire/errors.ts';
import {
  allowsDiscovery,
  credentialsFromUrl,
  DEFAULT_ENDPOINTS,
  formatEndpoint,
  hasTlsScheme,
  parseEndpoints,
  stripUrlCredentials,
} from '../wire/names/endpoints.ts';
import { checkConnectOptions, describeValue } from './arguments/checked-options.ts';
import type { ConnectOptions } from './arguments/options.ts';
import { createDb, type Db } from './db.ts';
import { EngineDriver } from './requests/driver.ts';
import type { Platform } from './requests/platform.ts';

/** The platform-independent part of `connect`. */
export async function connectWithPlatform(
  platform: Platform,
  url: string,
  options: ConnectOptions,
): Promise<Db> {
  const { timeoutMs, signal, lazy, tls, accessToken, login, ...engine } = checkConnectOptions(
    options,
    credentialsFromUrl(checkUrl(url)),
  );
  const seeds = new Set(parseEndpoints(stripUrlCredentials(url)).map(formatEndpoint));
  // Use TLS whenever a certificate or an access token is given, so that a token is never sent in plain text.
  const isSafe = hasTlsScheme(url) || tls !== null || accessToken !== null;
  const credentials = { tls: tls ?? (isSafe ? {} : null), token: accessToken ?? login };
  const discover = engine.discover && allowsDiscovery(url);
  const driver = new EngineDriver(platform, { ...engine, discover, seeds: [...seeds] }, credentials);
  if (!lazy) await awaitFirstHandshake(driver, timeoutMs, signal);
  return createDb(driver, timeoutMs, platform.label());
}

/** Checks that the URL is a string, since JavaScript callers can pass any value. */
export function checkUrl(url: unknown): string {
  if (typeof url === 'string') return url;
  const message = `the URL must be a string such as "${DEFAULT_ENDPOINTS}", not ${describeValue(url)}`;
  throw invalidArgumentError(message);
}

async function awaitFirstHandshake(
  driver: EngineDriver,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  try {
    await driver.call({ kind: 'connect' }, { timeoutMs, signal });
  } catch (error) {
    await driver.close();
    throw error;
  }
}
