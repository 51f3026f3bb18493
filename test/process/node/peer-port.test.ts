/**
 * What the holder of a certificate that allows `server auth` can do on the peer port, if its name is not a
 * member's.
 * @module-tag long
 */
import { once } from 'node:events';
import { createServer } from 'node:net';
import path from 'node:path';
import * as v from 'valibot';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';

import type { TlsKeys } from '../../../src/transport/sockets/tls-keys.ts';
import { PEER_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import { encodePeerMessages } from '../../../src/wire/messages/peer-codec.ts';
import type { JoinRequest } from '../../../src/wire/messages/peer-protocol.ts';
import { memberId } from '../../../src/wire/names/member-id.ts';
import { FEATURE_LEVELS } from '../../../src/wire/versions.ts';
import { type Cluster, planCluster } from '../../support/cluster.ts';
import { readStatus } from '../../support/harness/status.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { TestAuthority, writeKeys } from '../../support/test-authority.ts';
import { quorate } from '../cli/cli-process.ts';

const INCARNATION = 'a'.repeat(32);

/**
 * Returns a request that claims another history with a leader and more voters, to which a node must yield.
 */
function forgedFork(nodeId: string, clusterName: string, clusterId: string | null): JoinRequest {
  const terms = Array.from({ length: 20 }, (_, at) => ({ from: at + 1, term: at + 1, id: 7 }));
  const voters = ['a', 'b', 'c', 'd', 'e'].map((name) => memberId(name, INCARNATION));
  return {
    type: 'joinRequest',
    clusterName,
    clusterId,
    nodeId,
    incarnation: INCARNATION,
    address: '127.0.0.1:1',
    zone: null,
    memberSince: 0,
    replaces: null,
    outline: { term: 20, terms, lastIndex: 20, commitIndex: 20, voters, votersIndex: 20, hasLeader: true },
    minLevel: FEATURE_LEVELS.min,
    maxLevel: FEATURE_LEVELS.max,
  };
}

/** Starts the nodes with TLS, and returns the means to contact the peer port of n1 under any name. */
async function startWithAuthority(cluster: Cluster) {
  const { nodes, backend } = cluster;
  const hosts = nodes.flatMap(({ client, peer }) => [client, peer]).map((each) => each.replace(/:.*/u, ''));
  const authority = new TestAuthority(hosts);
  const directoryOf = (name: string): string => path.join(backend.dir, 'certs', name);
  for (const { id } of nodes) await writeKeys(directoryOf(id), authority.keys(id));
  for (const name of ['client', 'root']) await writeKeys(directoryOf(name), authority.keys(name, 'client'));
  await Promise.all(nodes.map((node) => node.startWith(['--tls', directoryOf(node.id)])));
  const { client, peer } = cluster.node('n1');
  const status = async () => await readStatus({ client, tls: directoryOf('client') }, 5_000);
  const sendToN1 = async (request: JoinRequest, keys = authority.keys(request.nodeId)): Promise<void> => {
    const socket = new WebSocket(`wss://${peer}`, PEER_SUBPROTOCOL, keys);
    await once(socket, 'open');
    socket.send(encodePeerMessages([request]));
    await once(socket, 'close');
  };
  return { authority, rootKeys: directoryOf('root'), status, sendToN1 };
}

test('a report of another history stops a node only if it comes from a member', async () => {
  await using cluster = await planCluster();
  const { status, sendToN1 } = await startWithAuthority(cluster);
  const { clusterId } = await status();

  for (const name of ['app', 'n2']) await sendToN1(forgedFork(name, cluster.backend.name, clusterId));

  const stopped = await waitFor('n1 stops', async () => {
    const now = await status();
    return now.phase === 'forked' ? now : undefined;
  });
  expect(stopped).toMatchObject({ forks: [{ peer: 'n2', stopped: 'n1' }] });
});

// Guarantees: MEMBER-11
test('a node follows only the greeting of a newer member, and only while it lacks a quorum', async () => {
  await using cluster = await planCluster();
  const { authority, rootKeys, status, sendToN1 } = await startWithAuthority(cluster);
  const forked = forgedFork('', cluster.backend.name, (await status()).clusterId);
  const outline = forked.outline && { ...forked.outline, terms: [] };
  const dialed = new Set<string>();
  const greet = async (nodeId: string, changes: Partial<JoinRequest> = {}, keys?: TlsKeys): Promise<void> => {
    const server = createServer((socket) => {
      dialed.add(nodeId);
      socket.destroy();
    });
    onTestFinished(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const address = `127.0.0.1:${v.parse(v.object({ port: v.number() }), server.address()).port}`;
    await sendToN1({ ...forked, outline, memberSince: 1_000, nodeId, address, ...changes }, keys);
  };

  for (const action of ['add', 'remove']) {
    const connection = ['--endpoints', cluster.endpoints, '--tls', rootKeys];
    expect(await quorate(['member', action, 'removed', ...connection])).toMatchObject({ code: 0 });
  }
  await waitFor('n1 to store the removal', async () => (await status()).invited.length === 0 || undefined);

  await greet('early');
  await Promise.all(['n2', 'n3'].map((id) => cluster.node(id).kill9()));
  await waitFor('n1 to lose its leader', async () => ((await status()).leader === null ? true : undefined));
  await greet('removed');
  await greet('older', { memberSince: 0 });
  await greet('recovered', { clusterId: 'd'.repeat(32) });
  await greet('forked', { outline: forked.outline });
  await greet('impostor', {}, authority.keys('other'));
  await greet('newer');

  // n1 dials all of its greeters at once, and then every second.
  for (const attempt of ['first', 'second']) {
    await waitFor(`the ${attempt} join request of n1`, () => dialed.delete('newer') || undefined);
  }
  expect([...dialed]).toEqual([]);
});
