/**
 * NATS JetStream: a key-value bucket with three replicas. It answers when a majority has a write in memory, and syncs
 * the file periodically. This is less durable than the other systems, and this version has no setting for it.
 */
import { waitFor } from '../../../test/support/harness/wait-for.mjs';
import { BUCKET, openOne } from '../drivers/nats.mjs';
import { launchServers } from './servers.mjs';

const READY_MS = 30_000;
const STREAM = `KV_${BUCKET}`;
const SETTINGS = {
  name: STREAM,
  subjects: [`$KV.${BUCKET}.>`],
  max_msgs_per_subject: 1,
  discard: 'new',
  storage: 'file',
  num_replicas: 3,
  allow_direct: true,
  allow_rollup_hdrs: true,
  deny_delete: true,
};

/** @returns {Promise<import('./list.mjs').Instance>} */
export async function startNats() {
  const cluster = await launchServers({ servers: 3, portsEach: 3 }, ({ id, dataDir, ports }, all) => {
    const routes = all.map((each) => `nats://127.0.0.1:${each.ports[1]}`);
    const flags = {
      name: id,
      addr: '127.0.0.1',
      port: String(ports[0]),
      http_port: String(ports[2]),
      store_dir: dataDir,
      cluster_name: 'bench',
      cluster: `nats://127.0.0.1:${ports[1]}`,
      routes: routes.join(','),
    };
    return {
      program: '/usr/sbin/nats-server',
      args: ['--jetstream', ...Object.entries(flags).flatMap(([k, v]) => [`--${k}`, v])],
    };
  });
  await cluster.whenReady(() =>
    waitFor('the bucket', () => ask(cluster, `STREAM.CREATE.${STREAM}`, SETTINGS).then(() => true), READY_MS),
  );
  return {
    servers: cluster.servers,
    leader: () => leaderOf(cluster),
    addressOf: (server) => `127.0.0.1:${cluster.server(server).ports[0]}`,
    // Reads cannot be directed to one server. This tells whether all of the server's streams are up to date.
    async holds(server) {
      const response = await fetch(`http://127.0.0.1:${cluster.server(server).ports[2]}/healthz`);
      return response.ok;
    },
    stop: () => cluster.dispose(),
  };
}

/** The leader of the bucket's stream. @param {import('./servers.mjs').Servers} cluster */
async function leaderOf(cluster) {
  return await waitFor(
    'a leader of the bucket',
    async () => {
      const { cluster: group } = await ask(cluster, `STREAM.INFO.${STREAM}`, {});
      return cluster.servers.find((server) => server.alive && server.id === group?.leader);
    },
    READY_MS,
  );
}

/** @param {import('./servers.mjs').Servers} cluster @param {string} what @param {unknown} body @returns {Promise<{ cluster?: { leader?: string } }>} */
async function ask(cluster, what, body) {
  const [port] = cluster.servers.find((server) => server.alive)?.ports ?? [];
  const driver = await openOne([`127.0.0.1:${port}`]);
  try {
    // A server that knows no leader does not answer.
    const silence = new Promise((_, reject) =>
      setTimeout(() => reject(new Error('no response')), 2_000).unref(),
    );
    const payload = Buffer.from(JSON.stringify(body));
    const response = JSON.parse(
      String(await Promise.race([driver.request(`$JS.API.${what}`, payload), silence])),
    );
    if (response.error !== undefined) throw new Error(response.error.description);
    return response;
  } finally {
    await driver.close();
  }
}
