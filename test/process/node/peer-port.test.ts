/**
 * What the holder of a certificate that allows `server auth` can do on the peer port, if its name is not a
 * member's.
 * @module-tag long
 */
import { once } from 'node:events';
import path from 'node:path';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';

import { encodePeerMessages } from '../../../src/wire/messages/peer-codec.ts';
import type { JoinRequest } from '../../../src/wire/messages/peer-protocol.ts';
import { memberId } from '../../../src/wire/names/member-id.ts';
import { FEATURE_LEVELS, PEER_SUBPROTOCOL } from '../../../src/wire/versions.ts';
import { planCluster } from '../../support/cluster.ts';
import { readStatus } from '../../support/harness/status.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { TestAuthority, writeKeys } from '../../support/test-authority.ts';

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

test('a report of another history stops a node only if it comes from a member', async () => {
  await using cluster = await planCluster();
  const { nodes, backend } = cluster;
  const hosts = nodes.flatMap(({ client, peer }) => [client, peer]).map((each) => each.replace(/:.*/u, ''));
  const authority = new TestAuthority(hosts);
  const directoryOf = (name: string): string => path.join(backend.dir, 'certs', name);
  for (const { id } of nodes) await writeKeys(directoryOf(id), authority.keys(id));
  for (const name of ['client', 'root']) await writeKeys(directoryOf(name), authority.keys(name, 'client'));
  await Promise.all(nodes.map((node) => node.startWith(['--tls', directoryOf(node.id)])));
  const { client, peer } = cluster.node('n1');
  const status = async () => await readStatus({ client, tls: directoryOf('client') }, 5_000);
  const { clusterId } = await status();

  for (const name of ['app', 'n2']) {
    const socket = new WebSocket(`wss://${peer}`, PEER_SUBPROTOCOL, authority.keys(name));
    await once(socket, 'open');
    socket.send(encodePeerMessages([forgedFork(name, backend.name, clusterId)]));
    await once(socket, 'close');
  }
  const stopped = await waitFor('n1 stops', async () => {
    const now = await status();
    return now.phase === 'forked' ? now : undefined;
  });
  expect(stopped).toMatchObject({ forks: [{ peer: 'n2', stopped: 'n1' }] });
});
