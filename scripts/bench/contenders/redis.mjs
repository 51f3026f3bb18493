/**
 * One Redis server that syncs its log before it answers. Shows what one event loop with group commit achieves without
 * replication.
 */
import { waitFor } from '../../../test/support/harness/wait-for.mjs';
import { open } from '../drivers/redis.mjs';
import { launchServers } from './servers.mjs';

/** @returns {Promise<import('./list.mjs').Instance>} */
export async function startRedis() {
  const cluster = await launchServers({ servers: 1, portsEach: 1 }, ({ dataDir, ports }) => {
    const flags = {
      port: String(ports[0]),
      bind: '127.0.0.1',
      dir: dataDir,
      appendonly: 'yes',
      appendfsync: 'always',
      save: '',
    };
    return { program: 'redis-server', args: Object.entries(flags).flatMap(([k, v]) => [`--${k}`, v]) };
  });
  const [server] = cluster.servers;
  if (server === undefined) throw new Error('no server');
  const address = `127.0.0.1:${server.ports[0]}`;
  await cluster.whenReady(() =>
    waitFor('Redis', async () => {
      const driver = await open([address]);
      await driver.close();
      return true;
    }),
  );
  return {
    servers: cluster.servers,
    leader: async () => server,
    addressOf: () => address,
    async holds(_, key) {
      const driver = await open([address]);
      try {
        return (await driver.get?.(key)) !== null;
      } finally {
        await driver.close();
      }
    },
    stop: () => cluster.dispose(),
  };
}
