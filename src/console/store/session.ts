/** The connections of the page to the cluster, for one login. */
import { browserPlatform } from '../../client/browser-platform.ts';
import { connectWithPlatform } from '../../client/connect.ts';
import type { Db, ReadOptions } from '../../client/exports.ts';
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
 * revocation.
 */
export async function openSession(
  login: LoginCredentials | null,
  onEnded: () => void,
): Promise<ConsoleSession | null> {
  const first = { isRejected: false };
  const whoami = await new NodeHttpClient(login, () => (first.isRejected = true)).poll(
    ORIGIN_NODE,
    'permissions',
    {},
  );
  if (first.isRejected) return null;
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
  const nodes = new NodeHttpClient(login, onEnded);
  const permissions = new LoginPermissions('json' in whoami ? whoami.json : undefined);
  return { login, permissions, db, nodes, health: new HealthMonitor(nodes) };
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
