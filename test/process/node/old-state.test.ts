/**
 * A node has memory for only one state, so nothing that it has done before may keep a replaced state alive.
 * @module-tag long
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import type { RunningNode } from '../../../src/server/node/node.ts';
import { formatEndpoint } from '../../../src/wire/names/endpoints.ts';
import { Nodes, until } from '../../support/in-process-nodes.ts';

/**
 * Makes the node's state wrong from the next entry on, so that the node fetches another one. Returns the
 * state.
 */
function spoil(node: RunningNode): WeakRef<object> {
  const machine = node.runtime?.machine ?? expect.unreachable();
  const begin = machine.begin.bind(machine);
  machine.begin = (position, batch, isAwaited) =>
    begin(position, { ...batch, clusterTimeMs: batch.clusterTimeMs + 60_000 }, isAwaited);
  // The log of changes refers to the records, and the machine and all watches refer to it.
  return new WeakRef(machine.changes);
}

// Guarantees: MEMBER-6
test('a node that has followed, led, compacted its log and served every API releases its old state for a fetched one', async () => {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  await using nodes = await Nodes.start();
  await using db = await connect(nodes.plan.endpoints);
  const follower = nodes.all.find((node) => node.status().role !== 'leader') ?? expect.unreachable();
  await follower.stop();
  const old: WeakRef<object>[] = [];
  const kept: boolean[] = [];
  const node = await nodes.launch(follower.id, (message) => {
    if (message !== 'installed a snapshot') return;
    collect();
    kept.push(...old.map((state) => state.deref() !== undefined));
  });
  await node.ready;

  const address = formatEndpoint(node.clientAddress);
  await using own = await connect(`quorate://${address}`, { discover: false });
  await until('a compacted log', async () => {
    await own.put('key', new Uint8Array(40_000));
    return node.status().logBaseIndex > 0;
  });
  await own.get('key', { level: 'bounded', maxStalenessMs: 1_000 });
  await own.lock('job');
  await using cache = await own.cache({ prefix: '' });
  expect(cache).toBeDefined();
  const hangUp = new AbortController();
  const options = { headers: { 'quorate-request': '1' }, signal: hangUp.signal };
  const post = (message: object) => ({ ...options, method: 'POST', body: JSON.stringify(message) });
  await until('leadership', async () => {
    const { members, leader } = node.status();
    const at = members.find(({ id }) => id === leader)?.client;
    if (at !== undefined && at !== address) await fetch(`http://${at}/v1/transfer?to=${node.id}`, post({}));
    return at === address;
  });
  await Promise.all([
    ...['metrics', 'v1/events', 'v1/kv/key', 'v1/kv/missing', 'v1/members', 'v1/snapshot'].map((path) =>
      fetch(`http://${address}/${path}`, options),
    ),
    fetch(`http://${address}/v3/kv/range`, post({ key: 'eA==' })),
    fetch(`http://${address}/v3/watch`, post({ create_request: { key: 'eA==' } })),
  ]);

  old.push(spoil(node));
  await until('another state', async () => {
    await db.put('key', 'value');
    return kept.length > 0;
  });
  hangUp.abort();
  expect(kept).toEqual([false]);
});
