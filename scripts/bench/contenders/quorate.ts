/**
 * Quorate with the defaults of `quorate start` and of Node.js. It is asked only through HTTP routes that
 * older commits have too, so that one of those can be the baseline.
 */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';

import { run } from '../../../test/support/engine/command.ts';
import { initWhile, readStatus } from '../../../test/support/harness/status.ts';
import { waitFor } from '../../../test/support/harness/wait-for.ts';
import { commandLineOf, sdkOf, THIS_CHECKOUT } from '../checkout.ts';
import { httpsStatus, PERMITTED_PREFIX, readTlsFiles, USER } from './certificates.ts';
import type { Backups, Instance, Place, StartOptions } from './contract.ts';
import { type Hosts, ONE_HOST } from './hosts.ts';
import { COMMAND_TIMEOUT_MS, launchServers, type Servers } from './servers.ts';

export interface QuorateInstance extends Instance {
  readonly term: () => Promise<number>;
  /** Returns the address of the inspector of a node that was started with `--inspect`. */
  readonly inspectorOf: (server: { id: string }) => string;
  /** Returns the warnings in the nodes' logs. */
  readonly warnings: () => readonly string[];
}

export interface Options extends Pick<StartOptions, 'routePeers'> {
  readonly nodes?: number;
  readonly hosts?: Hosts;
  /** A built checkout. The default is this tree. */
  readonly checkout?: string;
  /** The program to run instead of the checkout's command line. */
  readonly main?: string;
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** Whether `setFsyncDelay` of delay-fsync.ts affects the nodes. */
  readonly canDelayFsync?: boolean;
  /** Whether the cluster requires mTLS and enforces RBAC. */
  readonly isSecured?: boolean;
}

const RESPONSE_TIMEOUT_MS = 1_000;

export async function startQuorate({
  nodes = 3,
  hosts = ONE_HOST,
  checkout = THIS_CHECKOUT,
  main = commandLineOf(checkout),
  env,
  isSecured = false,
  canDelayFsync = false,
  routePeers,
}: Options = {}): Promise<QuorateInstance> {
  const layout = { servers: nodes, portsEach: 2, hosts, canDelayFsync, isSecured, routePeers };
  const cluster = await launchServers(layout, (place, all) => ({
    program: process.execPath,
    args: [main, 'start', ...flagsOf(place, all, isSecured)],
    env,
  }));
  const tls = cluster.tlsOf('root');
  const { servers } = cluster;
  const addressOf = (server: { id: string }) => `127.0.0.1:${cluster.server(server).ports[0]}`;
  const ready = () =>
    Promise.all(servers.map((server) => server.untilReady(() => isOk(addressOf(server), '/readyz', tls))));
  const leader = () =>
    waitFor('a leader', async () => {
      const leads = await Promise.all(servers.map((server) => isOk(addressOf(server), '/leader', tls)));
      return servers[leads.indexOf(true)];
    });
  await cluster.whenReady(async () => {
    await initWhile({ client: addressOf({ id: 'n1' }), tls }, ready());
    const address = addressOf(await leader());
    if (tls !== undefined) await enableRbac(main, address, tls);
  });
  return {
    servers,
    leader,
    addressOf,
    holds: (server, key) => isOk(addressOf(server), `/v1/kv/${encodeURIComponent(key)}?level=local`),
    term: async () =>
      (await readStatus({ client: addressOf(await leader()) }, 10 * RESPONSE_TIMEOUT_MS)).term,
    async keepLease(ttlMs) {
      const { connect } = await sdkOf(checkout);
      const db = await connect(`quorate://${servers.map(addressOf).join(',')}`);
      const lease = await db.lease({ ttlMs });
      await db.put('leased', '', { lease });
      return async () => {
        const isAlive = (await db.get('leased')) !== undefined;
        await db.close();
        return isAlive;
      };
    },
    backups: backupsOf(main, cluster),
    members: {
      isVoter: (server) => isOk(addressOf(server), '/readyz/non_learner'),
      // An empty node takes over its ID without a command (docs/operate/maintain.md).
      replace: async (server) => server.launch(),
    },
    tls: cluster.tlsOf(USER),
    stop: () => cluster.dispose(),
    warnings: () => servers.flatMap(({ log }) => log.filter((line) => line.startsWith('{"level":'))),
    inspectorOf(server) {
      const line = cluster.server(server).log.find((each) => each.startsWith('Debugger listening on '));
      return line?.replace('Debugger listening on ', '') ?? '';
    },
  };
}

function flagsOf({ id, dataDir, tlsDir, ports, peer }: Place, all: readonly Place[], isSecured: boolean) {
  const flags = {
    id,
    data: dataDir,
    cluster: 'bench',
    peers: all.map((each) => `${each.id}=${each.peer.advertised}`).join(','),
    peer: peer.listen,
    client: `127.0.0.1:${ports[0]}`,
    'log-level': 'warn',
  };
  const security = isSecured ? ['--tls', tlsDir, '--require-client-certificate'] : [];
  return [...Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value]), ...security];
}

/** Grants `USER` its role. `tls` is the directory with the certificate of `root`. */
async function enableRbac(main: string, address: string, tls: string) {
  const file = path.join(tls, 'access-rules');
  await writeFile(file, `role load readwrite ${PERMITTED_PREFIX}*\nuser ${USER} role load\n`);
  const args = ['access', 'apply', file, `--endpoints=${address}`, `--tls=${tls}`];
  await run(process.execPath, [main, ...args], { timeoutMs: COMMAND_TIMEOUT_MS });
}

function backupsOf(main: string, cluster: Servers): Backups {
  const snapshot = (...args: string[]) =>
    run(process.execPath, [main, 'snapshot', ...args], { timeoutMs: COMMAND_TIMEOUT_MS });
  return {
    save: (server, file) =>
      snapshot('save', file, `--endpoints=127.0.0.1:${cluster.server(server).ports[0]}`),
    restore(server, file) {
      const peers = `${server.id}=${cluster.server(server).peer.advertised}`;
      return snapshot(
        'restore',
        file,
        '--dir',
        path.dirname(server.dataDir),
        '--cluster=bench',
        `--peers=${peers}`,
      );
    },
  };
}

/** Returns false also if the node does not respond. `tls` is a directory with a client certificate. */
async function isOk(address: string, route: string, tls?: string) {
  const signal = AbortSignal.timeout(RESPONSE_TIMEOUT_MS);
  try {
    if (tls !== undefined) {
      return (await httpsStatus(`https://${address}${route}`, { ...readTlsFiles(tls), signal })) === 200;
    }
    const response = await fetch(`http://${address}${route}`, { signal });
    await response.arrayBuffer();
    return response.ok;
  } catch {
    return false;
  }
}
