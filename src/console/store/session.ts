/** The connections of the page to the cluster, for one login. */
import { requestFailureKind } from '../../admin/failures.ts';
import type { ResponseOf } from '../../admin/routes.ts';
import { browserPlatform } from '../../client/browser-platform.ts';
import { connectWithPlatform } from '../../client/connect.ts';
import { type Db, QuorateError, type ReadOptions } from '../../client/exports.ts';
import { isProxyError } from '../../network/proxy-failures.ts';
import { CONSOLE_CLIENT_NAME } from '../../wire/names/console-client.ts';
import { HealthMonitor } from '../data/health-monitor.ts';
import { nodeClock } from '../data/node-clock.ts';
import { type LoginCredentials, NodeHttpClient, ORIGIN_NODE } from '../data/node-http-client.ts';
import { LoginPermissions } from './permissions.ts';

export interface ConsoleSession {
  /** Null if the cluster needs no login, or the browser has a certificate. */
  readonly login: LoginCredentials | null;
  readonly permissions: LoginPermissions;
  readonly db: Db;
  readonly nodes: NodeHttpClient;
  readonly health: HealthMonitor;
}

/**
 * Returns null if the node rejects the login. Calls `onEnded` if it does so later, for example after a
 * revocation. Throws if the node could not check the credentials.
 */
export async function openSession(
  login: LoginCredentials | null,
  onEnded: () => void,
): Promise<ConsoleSession | null> {
  const nodes = new NodeHttpClient(login, onEnded);
  let granted: ResponseOf<'permissions'> | undefined;
  try {
    granted = await nodes.admin.call('permissions', {}, { node: ORIGIN_NODE });
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    if (error.code === 'UNAUTHENTICATED' && !isProxyError(error)) return null;
    // Without credentials, the page opens anyway, to show what is wrong with the node.
    if (login !== null) {
      if (requestFailureKind(error) !== 'unreachable') throw error;
      throw new Error('the node is unreachable; check the network connection and try again', {
        cause: error,
      });
    }
  }
  const [scheme, port] = location.protocol === 'https:' ? ['quorates', '443'] : ['quorate', '80'];
  // A proxy may serve the page under a path prefix. Characters such as `,` and `@` have a meaning in the
  // SDK's URL.
  const prefix = new URL('.', document.baseURI).pathname.replaceAll(/[^\w/.~%:+-]/gu, percentEncode);
  const url = `${scheme}://${location.hostname}:${location.port || port}${prefix}`;
  // The SDK needs the time of day for the next run of a schedule, and for the due time of a manual one.
  const platform = { ...browserPlatform, wallNow: () => nodeClock.timeMs() };
  const db = await connectWithPlatform(platform, url, {
    ...login,
    lazy: true,
    clientName: CONSOLE_CLIENT_NAME,
  });
  // A first call makes the client learn the other nodes while this one still runs. The views report failures.
  db.txn({ do: [] }).catch(() => {});
  const permissions = new LoginPermissions(granted);
  const health = new HealthMonitor(nodes, () => permissions.mayObserve());
  return { login, permissions, db, nodes, health };
}

/**
 * Reads the login's permissions again, from another node if the page's own is down. Any login may make this
 * request, so it also detects the end of a login that may not observe the cluster.
 */
export async function refreshPermissions({ db, nodes, permissions }: ConsoleSession): Promise<void> {
  let response = await nodes.poll(ORIGIN_NODE, 'permissions', {});
  const other = db
    .status()
    .endpoints.find(({ address, state }) => state === 'connected' && isOtherHost(address));
  if ('failure' in response && response.failure !== 'locked' && other !== undefined) {
    response = await nodes.poll(other.address, 'permissions', {});
  }
  if ('json' in response) permissions.update(response.json);
}

/**
 * Returns whether the nodes that the client reaches reject its login. If the node that served the page is
 * down, no HTTP request shows that.
 */
export function isLoginRejected({ db, login, permissions }: ConsoleSession): boolean {
  // A browser may present its certificate to the page's own node only.
  if (login === null && permissions.user !== null) return false;
  const { endpoints } = db.status();
  return (
    endpoints.some(({ failure }) => failure?.code === 'UNAUTHENTICATED') &&
    !endpoints.some(({ state }) => state === 'connected')
  );
}

/** Outside the path prefix of a proxy, the page's own host may serve another application. */
function isOtherHost(address: string): boolean {
  return URL.parse(`${location.protocol}//${address}`)?.host !== location.host;
}

function percentEncode(character: string): string {
  return `%${character.charCodeAt(0).toString(16)}`;
}

/**
 * Returns the options of a read of keys. While the cluster has no leader, one node responds from its own
 * state.
 */
export function readOptions(db: Db, signal: AbortSignal): ReadOptions {
  return { signal, level: db.status().available ? 'linearizable' : 'local' };
}
