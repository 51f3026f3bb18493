/** Reads the address and the credentials of a cluster from the variables that the command line also reads. */

import { trimFileValue } from '../../input/trim-file-value.ts';
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import {
  credentialsFromUrl,
  DEFAULT_ENDPOINTS,
  parseEndpoints,
  stripUrlCredentials,
} from '../../wire/names/endpoints.ts';
import { CONNECT_OPTIONS, checkOptionNames } from '../arguments/checked-options.ts';
import type { ConnectOptions } from '../arguments/options.ts';
import { contextHasAddresses, type Environment } from './contexts.ts';

/**
 * Returns the arguments for a `connect` without a URL. An option replaces its variable, and an empty
 * credential counts as unset. A `connect` with a URL reads no variable, so that the secrets of one cluster
 * are never sent to another.
 */
export function connectionFromEnvironment(
  env: Environment,
  options: ConnectOptions,
): readonly [url: string, options: ConnectOptions] {
  checkOptionNames(CONNECT_OPTIONS, options);
  const url = endpointsOf(env);
  rejectOtherContext(env, url);
  const hasLogin =
    (options.accessToken ?? options.user ?? options.password ?? credentialsFromUrl(url)) !== undefined;
  const tls = options.tls ?? variable(env, 'QUORATE_TLS');
  return [url, { ...options, tls, ...(hasLogin ? {} : loginOf(env)) }];
}

function endpointsOf(env: Environment): string {
  const url = trimFileValue(env['QUORATE_ENDPOINTS'] ?? DEFAULT_ENDPOINTS);
  if (url === '') {
    const hint = 'give it a value, or unset it to use the default cluster';
    throw invalidArgumentError('QUORATE_ENDPOINTS is set but empty', hint);
  }
  try {
    parseEndpoints(stripUrlCredentials(url));
    return url;
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    throw new QuorateError(error.code, `QUORATE_ENDPOINTS: ${error.message}`, { details: error.details });
  }
}

/** Rejects a QUORATE_CONTEXT with which the command line would use another cluster than `url`. */
function rejectOtherContext(env: Environment, url: string): void {
  const name = variable(env, 'QUORATE_CONTEXT');
  if (name === undefined || contextHasAddresses(env, name, url)) return;
  throw invalidArgumentError(
    `QUORATE_CONTEXT is "${name}", but the SDK does not use contexts and would connect to ${stripUrlCredentials(url)}`,
    'unset QUORATE_CONTEXT, and select the cluster with QUORATE_ENDPOINTS',
  );
}

/** The messages leave out the values, because they are secrets. */
function loginOf(env: Environment): ConnectOptions {
  const accessToken = variable(env, 'QUORATE_ACCESS_TOKEN');
  const login = variable(env, 'QUORATE_USER');
  if (login === undefined) return { accessToken };
  if (accessToken !== undefined) {
    throw invalidArgumentError('set either QUORATE_ACCESS_TOKEN or QUORATE_USER, not both');
  }
  const colon = login.indexOf(':');
  if (colon === -1) throw invalidArgumentError('QUORATE_USER must be NAME:PASSWORD');
  return { user: login.slice(0, colon), password: login.slice(colon + 1) };
}

function variable(env: Environment, name: string): string | undefined {
  const value = trimFileValue(env[name] ?? '');
  return value === '' ? undefined : value;
}
