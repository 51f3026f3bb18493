/** etcd with its default settings. A Go program with etcd's own client generates the load. */
import { fileURLToPath } from 'node:url';

import { run } from '../../../test/support/engine/command.mjs';
import { waitFor } from '../../../test/support/harness/wait-for.mjs';
import { buildGoProgram } from '../../../test/support/programs/go-programs.mjs';
import { newestEtcdctl } from '../../../test/support/programs/newest-etcd.mjs';
import { COMMAND_TIMEOUT_MS, launchServers } from './servers.mjs';

const SOURCE = fileURLToPath(new URL('../drivers/etcd-load.go', import.meta.url));
const READY_MS = 30_000;
/**
 * Quorate's defaults, in milliseconds. Like Quorate, etcd then picks each election timeout between 300 and
 * 600 ms.
 */
const QUORATE_TIMEOUTS = { 'heartbeat-interval': 50, 'election-timeout': 300 };

/** @type {string | null} */
let built = null;

/** Compiled once per run. @returns {Promise<readonly string[]>} */
export async function etcdGenerator() {
  if (built === null) process.stderr.write('building the load generator for etcd (minutes the first time)\n');
  built ??= await buildGoProgram(SOURCE);
  return [built];
}

/** @param {string} program @param {number} nodes @returns {Promise<import('./list.mjs').Instance>} */
export async function startEtcd(program, nodes, { canDelayFsync = false, hasQuorateTimeouts = false } = {}) {
  const etcdctl = await newestEtcdctl().catch(() => 'etcdctl');
  const layout = { servers: nodes, portsEach: 2, canDelayFsync };
  const cluster = await launchServers(layout, ({ id, dataDir, ports }, all) => {
    const [client, peer] = ports.map((port) => `http://127.0.0.1:${port}`);
    const flags = {
      name: id,
      'data-dir': dataDir,
      'listen-client-urls': client,
      'advertise-client-urls': client,
      'listen-peer-urls': peer,
      'initial-advertise-peer-urls': peer,
      'initial-cluster': all.map((each) => `${each.id}=http://127.0.0.1:${each.ports[1]}`).join(','),
      'log-level': 'error',
      ...(hasQuorateTimeouts ? QUORATE_TIMEOUTS : {}),
    };
    return { program, args: Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`) };
  });
  await cluster.whenReady(() => leaderOf(cluster));
  return {
    servers: cluster.servers,
    leader: () => leaderOf(cluster),
    addressOf: (server) => `127.0.0.1:${cluster.server(server).ports[0]}`,
    async holds(server, key) {
      const range = { key: Buffer.from(key).toString('base64'), serializable: true, keys_only: true };
      const { kvs } = await ask(cluster.server(server).ports[0], 'kv/range', range);
      return Array.isArray(kvs) && kvs.length === 1;
    },
    async term() {
      const leader = await leaderOf(cluster);
      return Number((await ask(leader.ports[0], 'maintenance/status', {}))['raftTerm']);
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
    stop: () => cluster.dispose(),
  };
}

/** @param {number | undefined} port @param {number} retainedRevisions */
async function compact(port, retainedRevisions) {
  const { header } = await ask(port, 'maintenance/status', {}, COMMAND_TIMEOUT_MS);
  if (!isRecord(header)) throw new Error('etcd did not return a response header');
  const revision = Number(header['revision']) - retainedRevisions;
  await ask(port, 'kv/compaction', { revision, physical: true }, COMMAND_TIMEOUT_MS);
  await ask(port, 'maintenance/defragment', {}, COMMAND_TIMEOUT_MS);
}

/**
 * @param {string} etcdctl
 * @param {import('./servers.mjs').Servers} cluster
 * @returns {import('./list.mjs').Backups}
 */
function backupsOf(etcdctl, cluster) {
  const snapshot = (/** @type {string[]} */ ...args) =>
    run(etcdctl, ['snapshot', ...args], { timeoutMs: COMMAND_TIMEOUT_MS });
  return {
    save: (server, file) =>
      snapshot('save', file, `--endpoints=127.0.0.1:${cluster.server(server).ports[0]}`),
    restore(server, file) {
      const peer = `http://127.0.0.1:${cluster.server(server).ports[1]}`;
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

/** @param {import('./servers.mjs').Servers} cluster */
async function leaderOf(cluster) {
  return await waitFor(
    'a leader of etcd',
    async () => {
      for (const server of cluster.servers.filter((each) => each.alive)) {
        const { leader, header } = await ask(server.ports[0], 'maintenance/status', {}).catch(() => NOTHING);
        if (leader !== undefined && leader === memberOf(header)) return server;
      }
      return undefined;
    },
    READY_MS,
  );
}

/** @type {Record<string, unknown>} */
const NOTHING = {};

/** @param {unknown} header */
function memberOf(header) {
  return typeof header === 'object' && header !== null && 'member_id' in header ? header.member_id : null;
}

/**
 * @param {number | undefined} port
 * @param {string} what
 * @param {unknown} body
 * @returns {Promise<Record<string, unknown>>}
 */
async function ask(port, what, body, timeoutMs = 1_000) {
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

/** @param {unknown} value @returns {value is Record<string, unknown>} */
function isRecord(value) {
  return typeof value === 'object' && value !== null;
}
