/** etcd with its default settings. A Go program with etcd's own client generates the load. */
import { fileURLToPath } from 'node:url';

import { run } from '../../../test/support/engine/command.ts';
import { waitFor } from '../../../test/support/harness/wait-for.ts';
import { buildGoProgram } from '../../../test/support/programs/go-programs.ts';
import { newestEtcdctl } from '../../../test/support/programs/newest-etcd.ts';
import { PERMITTED_PREFIX, tlsFilesIn, USER } from './certificates.ts';
import type { Backups, Instance, Place, StartOptions } from './contract.ts';
import type { Hosts } from './hosts.ts';
import { COMMAND_TIMEOUT_MS, launchServers, type Servers } from './servers.ts';

const SOURCE = fileURLToPath(new URL('../drivers/etcd-load.go', import.meta.url));
const READY_MS = 30_000;
/**
 * Quorate's defaults, in milliseconds. Like Quorate, etcd then picks each election timeout between 300 and
 * 600 ms.
 */
const QUORATE_TIMEOUTS = { 'heartbeat-interval': 50, 'election-timeout': 300 };

let built: string | null = null;

/** Compiled once per run. */
export async function etcdGenerator(): Promise<readonly string[]> {
  if (built === null) process.stderr.write('building the load generator for etcd (minutes the first time)\n');
  built ??= await buildGoProgram(SOURCE);
  return [built];
}

export async function startEtcd(
  program: string,
  nodes: number,
  hosts: Hosts,
  {
    canDelayFsync = false,
    hasQuorateTimeouts = false,
    isSecured = false,
    routePeers,
  }: Partial<StartOptions> = {},
): Promise<Instance> {
  const etcdctl = await newestEtcdctl().catch(() => 'etcdctl');
  const layout = {
    servers: nodes,
    portsEach: isSecured ? 3 : 2,
    hosts,
    canDelayFsync,
    isSecured,
    routePeers,
  };
  const cluster = await launchServers(layout, (place, all) => {
    const flags = {
      ...flagsOf(place, all, isSecured ? 'https' : 'http'),
      ...(hasQuorateTimeouts && QUORATE_TIMEOUTS),
      ...(isSecured && tlsFlagsOf(place)),
    };
    return { program, args: Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`) };
  });
  const tls = cluster.tlsOf('root');
  const root = tls === undefined ? undefined : rootClient(etcdctl, tls);
  await cluster.whenReady(async () => {
    const leader = await leaderOf(cluster, root?.statusOf);
    await root?.enableRbac(leader);
  });
  return {
    servers: cluster.servers,
    leader: () => leaderOf(cluster, root?.statusOf),
    addressOf: (server) => `127.0.0.1:${cluster.server(server).ports[0]}`,
    async holds(server, key) {
      const range = { key: Buffer.from(key).toString('base64'), serializable: true, keys_only: true };
      const { kvs } = await ask(cluster.server(server).ports[0], 'kv/range', range);
      return Array.isArray(kvs) && kvs.length === 1;
    },
    async term() {
      const leader = await leaderOf(cluster);
      return Number((await gatewayStatusOf(leader))['raftTerm']);
    },
    async keepLease(ttlMs) {
      const [port] = (await leaderOf(cluster)).ports;
      const { ID } = await ask(port, 'lease/grant', { TTL: ttlMs / 1_000 });
      const key = Buffer.from('leased').toString('base64');
      await ask(port, 'kv/put', { key, lease: ID });
      // etcd's own client also renews three times in a lease's time. A failed renewal shows at the end.
      const renewing = setInterval(
        () => void ask(port, 'lease/keepalive', { ID }).catch(() => {}),
        ttlMs / 3,
      );
      return async () => {
        clearInterval(renewing);
        return Array.isArray((await ask(port, 'kv/range', { key }))['kvs']);
      };
    },
    compact: (server, retainedRevisions) => compact(cluster.server(server).ports[0], retainedRevisions),
    backups: backupsOf(etcdctl, cluster),
    members: {
      isVoter: async (server) => (await gatewayStatusOf(cluster.server(server)))['isLearner'] !== true,
      replace: (server) => replaceMember(cluster, server),
    },
    tls: cluster.tlsOf(USER),
    stop: () => cluster.dispose(),
  };
}

function flagsOf({ id, dataDir, ports, peer }: Place, all: readonly Place[], scheme: 'http' | 'https') {
  const client = `${scheme}://127.0.0.1:${ports[0]}`;
  return {
    name: id,
    'data-dir': dataDir,
    'listen-client-urls': client,
    'advertise-client-urls': client,
    'listen-peer-urls': `${scheme}://${peer.listen}`,
    'initial-advertise-peer-urls': `${scheme}://${peer.advertised}`,
    'initial-cluster': all.map((each) => `${each.id}=${scheme}://${each.peer.advertised}`).join(','),
    'log-level': 'error',
  };
}

function tlsFlagsOf({ tlsDir, ports }: Place) {
  const { ca, cert, key } = tlsFilesIn(tlsDir);
  return {
    'client-cert-auth': true,
    'trusted-ca-file': ca,
    'cert-file': cert,
    'key-file': key,
    'peer-client-cert-auth': true,
    'peer-trusted-ca-file': ca,
    'peer-cert-file': cert,
    'peer-key-file': key,
    // etcd recommends this for production. On a shared TLS port, gRPC passes through Go's HTTP server.
    'listen-client-http-urls': `https://127.0.0.1:${ports[2]}`,
  };
}

/**
 * Administers a secured cluster with `etcdctl`, because the JSON gateway does not accept certificate logins.
 * `tls` is the directory with the certificate of `root`.
 */
function rootClient(etcdctl: string, tls: string) {
  const { ca, cert, key } = tlsFilesIn(tls);
  const flags = [`--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`, '--write-out=json'];
  const send = ({ ports }: Place, command: string) =>
    run(etcdctl, [...command.split(' '), `--endpoints=https://127.0.0.1:${ports[0]}`, ...flags], {
      timeoutMs: READY_MS,
    });
  return {
    statusOf: async (server: Place) => JSON.parse(await send(server, 'endpoint status'))[0].Status,
    async enableRbac(server: Place) {
      await send(server, 'role add load');
      await send(server, `role grant-permission load --prefix readwrite ${PERMITTED_PREFIX}`);
      await send(server, `user add ${USER} --no-password`);
      await send(server, `user grant-role ${USER} load`);
      await send(server, 'user add root --no-password');
      await send(server, 'auth enable');
    },
  };
}

/**
 * Follows "Replace a failed machine" in etcd's guide to runtime reconfiguration: removes the member, adds a
 * new one, and starts it. Retries, because etcd rejects changes for 5 s after a peer has reconnected.
 */
async function replaceMember(cluster: Servers, erased: { id: string }) {
  const server = cluster.server(erased);
  const peerURLs = [`http://${server.peer.advertised}`];
  const others = cluster.servers.filter((each) => each !== server);
  await waitFor(
    `a new member in place of ${server.id}`,
    async () => {
      const leader = await leaderOf(cluster);
      const members = await membersOf(leader);
      const old = members.find(({ name }) => name === server.id);
      if (old !== undefined) await ask(leader.ports[0], 'cluster/member/remove', { ID: old['ID'] }, READY_MS);
      if (!members.some(isUnstarted)) {
        await ask(leader.ports[0], 'cluster/member/add', { peerURLs }, READY_MS);
      }
      // The new node exits if it asks a peer that has not applied the change yet.
      const lists = await Promise.all(others.map(membersOf));
      return lists.every((list) => list.some(isUnstarted)) || undefined;
    },
    COMMAND_TIMEOUT_MS,
  );
  server.launch('--initial-cluster-state=existing');
}

async function membersOf({ ports }: Place) {
  const { members } = await ask(ports[0], 'cluster/member/list', {});
  if (!Array.isArray(members)) throw new Error('etcd did not list its members');
  return members.filter(isRecord);
}

/** A member has no name until its first start. */
function isUnstarted({ name }: Record<string, unknown>) {
  return name === undefined;
}

function gatewayStatusOf({ ports }: Place) {
  return ask(ports[0], 'maintenance/status', {});
}

async function compact(port: number | undefined, retainedRevisions: number) {
  const { header } = await ask(port, 'maintenance/status', {}, COMMAND_TIMEOUT_MS);
  if (!isRecord(header)) throw new Error('etcd did not return a response header');
  const revision = Number(header['revision']) - retainedRevisions;
  await ask(port, 'kv/compaction', { revision, physical: true }, COMMAND_TIMEOUT_MS);
  await ask(port, 'maintenance/defragment', {}, COMMAND_TIMEOUT_MS);
}

function backupsOf(etcdctl: string, cluster: Servers): Backups {
  const snapshot = (...args: string[]) =>
    run(etcdctl, ['snapshot', ...args], { timeoutMs: COMMAND_TIMEOUT_MS });
  return {
    save: (server, file) =>
      snapshot('save', file, `--endpoints=127.0.0.1:${cluster.server(server).ports[0]}`),
    restore(server, file) {
      const peer = `http://${cluster.server(server).peer.advertised}`;
      return snapshot(
        'restore',
        file,
        `--name=${server.id}`,
        `--data-dir=${server.dataDir}`,
        `--initial-cluster=${server.id}=${peer}`,
        `--initial-advertise-peer-urls=${peer}`,
      );
    },
  };
}

async function leaderOf(cluster: Servers, statusOf = gatewayStatusOf) {
  return await waitFor(
    'a leader of etcd',
    async () => {
      for (const server of cluster.servers.filter((each) => each.alive)) {
        const { leader, header } = await statusOf(server).catch(() => NOTHING);
        if (leader !== undefined && leader === memberOf(header)) return server;
      }
      return undefined;
    },
    READY_MS,
  );
}

const NOTHING: Record<string, unknown> = {};

function memberOf(header: unknown) {
  return typeof header === 'object' && header !== null && 'member_id' in header ? header.member_id : null;
}

/** Calls etcd's JSON gateway. */
export async function ask(
  port: number | undefined,
  what: string,
  body: unknown,
  timeoutMs = 1_000,
): Promise<Record<string, unknown>> {
  const response = await fetch(`http://127.0.0.1:${port}/v3/${what}`, {
    method: 'POST',
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(timeoutMs),
  });
  if (!response.ok) throw new Error(`etcd returned ${response.status}`);
  const answer = await response.json();
  if (!isRecord(answer)) throw new Error('etcd did not return a JSON object');
  return answer;
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}
