/** The SDK's entry point for browsers. */
/// <reference lib="esnext.disposable" preserve="true" />
import { checkArgumentCount } from '../input/extra-arguments.ts';
import { invalidArgumentError } from '../wire/errors.ts';
import { withCallerStack } from './arguments/caller-stack.ts';
import { CONNECT_OPTIONS, checkOptionNames } from './arguments/checked-options.ts';
import type { ConnectOptions } from './arguments/options.ts';
import { browserPlatform } from './browser-platform.ts';
import { connectWithPlatform } from './connect.ts';
import type { Db } from './db.ts';

export * from './exports.ts';

/**
 * Connects to a cluster: `await connect('quorate://a:7400,b:7400,c:7400')`. Resolves when all addresses have
 * responded or failed, and at most 250 ms after the first response. Rejects with WRONG_CLUSTER if they lead
 * to two clusters, and with UNAVAILABLE if no node responds within `timeoutMs`. Rejects with UNAUTHENTICATED,
 * WRONG_CLUSTER or PROTOCOL_MISMATCH as soon as all nodes have rejected.
 *
 * The nodes must allow the origin of the page. A page that was loaded over HTTPS needs `quorates://` and a
 * browser that trusts the CA of the nodes.
 */
export async function connect(url: string, options: ConnectOptions = {}): Promise<Db> {
  checkOptionNames(CONNECT_OPTIONS, options);
  checkArgumentCount(arguments, 2);
  if (options.tls !== undefined) {
    throw invalidArgumentError('tls is not supported in browsers');
  }
  return await withCallerStack('connect', connectWithPlatform(browserPlatform, url, options));
}
