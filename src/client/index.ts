/** The SDK's entry point for Node.js. */
/// <reference lib="esnext.disposable" preserve="true" />

import { checkNodejsVersion } from '../input/check-nodejs-version.ts';
import { checkArgumentCount } from '../input/extra-arguments.ts';
import { withCallerStack } from './arguments/caller-stack.ts';
import { CONNECT_OPTIONS, checkOptionNames, checkTls } from './arguments/checked-options.ts';
import type { ConnectOptions } from './arguments/options.ts';
import { checkUrl, connectWithPlatform } from './connect.ts';
import type { Db } from './db.ts';
import { connectionFromEnvironment } from './nodejs/environment.ts';
import { nodejsPlatform } from './nodejs/platform.ts';
import { parseCertificates } from './nodejs/tls-certificates.ts';

export * from './exports.ts';

/**
 * Connects to the cluster that the environment variables describe. An option overrides the corresponding
 * variable.
 *
 * - `QUORATE_ENDPOINTS` is the URL. If it is unset or empty, the client uses the three addresses of
 *   `quorate demo`.
 * - `QUORATE_TLS` and `QUORATE_ACCESS_TOKEN` set the options `tls` and `accessToken`.
 * - `QUORATE_USER` sets `user` and `password`, in the form `NAME:PASSWORD`.
 *
 * Otherwise this form behaves like `connect(url, options)`. It is not available in browsers.
 *
 * @param options - Credentials, the default timeout, and connection behavior.
 */
export function connect(options: ConnectOptions): Promise<Db>;
/**
 * Connects to a cluster and returns a client. The call resolves when every address in the URL has responded
 * or failed, and at most 250 ms after the first response. The client discovers the other members and
 * reconnects automatically.
 *
 * The URL may contain credentials, as in `quorates://ann:secret@a:7400`. Encode them with
 * `encodeURIComponent`. If you pass a URL, the SDK reads no environment variables, so the credentials of one
 * cluster are never sent to another.
 *
 * @param url - `quorate://` followed by comma-separated `HOST:PORT` addresses, or `quorates://` for TLS. The
 *   default is `QUORATE_ENDPOINTS`. Browsers require a URL. The address of a reverse proxy may end with a
 *   path prefix.
 * @param options - Credentials, the default timeout, and connection behavior.
 * @throws
 * - `INVALID_ARGUMENT` if an option is invalid, such as a TLS key that does not match its certificate.
 * - `CONFIG_INVALID` if Node.js is too old.
 * - `UNAVAILABLE` if no node responds within `timeoutMs`.
 * - `UNAUTHENTICATED` if all nodes reject the credentials.
 * - `WRONG_CLUSTER` if the addresses belong to two clusters, or not to the cluster with `clusterId`.
 * - `PROTOCOL_MISMATCH` if no node supports the protocol version of this SDK.
 * @example
 * ```ts
 * await using db = await connect('quorate://a:7400,b:7400,c:7400');
 * await db.put('greeting', 'hello');
 * ```
 */
export function connect(url?: string, options?: ConnectOptions): Promise<Db>;
export function connect(first?: string | ConnectOptions, second?: ConnectOptions): Promise<Db> {
  return withCallerStack('connect', connectInNode(first, second, arguments));
}

async function connectInNode(
  first: string | ConnectOptions | undefined,
  second: ConnectOptions | undefined,
  args: IArguments,
): Promise<Db> {
  // Bun and Deno report the version of Node.js that they imitate, which says nothing about their JavaScript.
  if (!('bun' in process.versions || 'deno' in process.versions)) checkNodejsVersion(process.versions.node);
  checkArgumentCount(args, 2);
  const hasOnlyOptions = second === undefined && isOptions(first);
  const given = hasOnlyOptions ? first : second === undefined ? {} : second;
  const [url, options] =
    hasOnlyOptions || first === undefined
      ? connectionFromEnvironment(process.env, given)
      : [checkUrl(first), given];
  // Check the certificates now, so that a mistake in them is not reported as an unreachable cluster.
  checkOptionNames(CONNECT_OPTIONS, options);
  const tls = checkTls(options.tls);
  if (tls !== null) parseCertificates(tls);
  return await connectWithPlatform(nodejsPlatform, url, options);
}

/** Whether the value is a plain object, also from another realm. A list or a `URL` is not. */
function isOptions(value: unknown): value is ConnectOptions {
  return Object.prototype.toString.call(value) === '[object Object]';
}
