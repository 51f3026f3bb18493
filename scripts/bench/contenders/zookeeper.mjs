/** ZooKeeper from Debian's package. It syncs its log before it answers. */
import { connect } from 'node:net';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { text } from 'node:stream/consumers';

import { waitFor } from '../../../test/support/harness/wait-for.mjs';
import { openOne } from '../drivers/zookeeper.mjs';
import { launchServers } from './servers.mjs';

const READY_MS = 60_000;
const JAR = '/usr/share/java/zookeeper.jar';

/** @returns {Promise<import('./list.mjs').Instance>} */
export async function startZookeeper() {
  const cluster = await launchServers({ servers: 3, portsEach: 3 }, async ({ id, dataDir, ports }, all) => {
    const settings = [
      'tickTime=2000',
      'initLimit=10',
      'syncLimit=5',
      `dataDir=${dataDir}`,
      'clientPortAddress=127.0.0.1',
      `clientPort=${ports[0]}`,
      'admin.enableServer=false',
      ...all.map((each, index) => `server.${index + 1}=127.0.0.1:${each.ports[1]}:${each.ports[2]}`),
    ];
    const file = path.join(dataDir, 'zoo.cfg');
    await writeFile(file, `${settings.join('\n')}\n`);
    await writeFile(path.join(dataDir, 'myid'), `${all.findIndex((each) => each.id === id) + 1}\n`);
    return {
      program: 'java',
      args: ['-cp', JAR, 'org.apache.zookeeper.server.quorum.QuorumPeerMain', file],
    };
  });
  const addressOf = (/** @type {{ id: string }} */ server) => `127.0.0.1:${cluster.server(server).ports[0]}`;
  const leader = () =>
    waitFor(
      'a leader of ZooKeeper',
      async () => {
        for (const server of cluster.servers.filter((each) => each.alive)) {
          if ((await report(server.ports[0])).includes('Mode: leader')) return server;
        }
        return undefined;
      },
      READY_MS,
    );
  await cluster.whenReady(leader);
  return {
    servers: cluster.servers,
    leader,
    addressOf,
    async holds(server, key) {
      const driver = await openOne([addressOf(server)]);
      try {
        return (await driver.localGet?.(key)) !== undefined;
      } finally {
        await driver.close();
      }
    },
    stop: () => cluster.dispose(),
  };
}

/** The server's status; empty while it starts. @param {number | undefined} port */
async function report(port) {
  const socket = connect({ host: '127.0.0.1', port: Number(port) });
  socket.write('srvr');
  return await text(socket).catch(() => '');
}
