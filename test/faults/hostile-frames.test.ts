/** @module-tag long */
import { expect } from 'vitest';

import { CLIENT_SUBPROTOCOL, PEER_SUBPROTOCOL } from '../../src/wire/http/handshake.ts';
import { caughtUp, stateOf } from '../support/agreement.ts';
import { startCluster } from '../support/cluster.ts';
import { ATTACKS } from '../support/hostile.ts';
import { report } from '../support/report.ts';
import { testOverTrials } from '../support/trials/trials.ts';

testOverTrials('invalid data on either port closes only the connection that sent it', {}, async (bound) => {
  await using cluster = await startCluster({ nodes: 3 });
  const db = await cluster.connect();
  // The attacker also runs in this process, so the honest client creates its session first.
  await db.put('honest', 'x');
  const leader = await cluster.leader();
  const before = await caughtUp(cluster);
  const pids = cluster.nodes.map((node) => node.pid);

  // An honest client works during the attack, on the attacked node and on the others.
  const attacked = new AbortController();
  const written: number[] = [];
  const honest = async (): Promise<void> => {
    while (!attacked.signal.aborted) written.push((await db.put('honest', 'x')).revision);
  };
  const work = honest();

  const endings: string[] = [];
  const failures: string[] = [];
  const ports = [
    { port: 'client', address: leader.client, subprotocol: CLIENT_SUBPROTOCOL },
    { port: 'peer', address: leader.peer, subprotocol: PEER_SUBPROTOCOL },
  ];
  await Promise.all(
    ports.flatMap(({ port, address, subprotocol }) =>
      ATTACKS.map(async (attack) => {
        try {
          endings.push(`${port}, ${attack.name}: ${await attack.run(address, subprotocol)}`);
        } catch (error) {
          failures.push(`${port}, ${attack.name}: ${String(error)}`);
        }
      }),
    ),
  );
  attacked.abort();
  await work;

  for (const ending of endings.toSorted()) report(ending);
  report(`${written.length} honest writes meanwhile`);
  expect(failures).toEqual([]);
  expect(written.length).toBeGreaterThan(0);
  expect(cluster.nodes.map((node) => node.pid)).toEqual(pids);
  const after = await caughtUp(cluster);
  bound(() => expect(after.map((status) => status.term)).toEqual(before.map((status) => status.term)));
  expect(new Set(after.map(stateOf)).size).toBe(1);
});
