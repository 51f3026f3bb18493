/** @module-tag long */
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from './cli-process.ts';

test('a client keeps its connection while the first node is replaced and another one joins', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  // A new node fetches this value first, so the client reaches it long before it has caught up.
  const value = Buffer.alloc(100_000, 'x');
  for (let count = 0; count < 100; count += 1) await db.put(`data/${count}`, value);

  const change = async (verb: 'add' | 'remove', id: string): Promise<void> => {
    const ended = await quorate(['member', verb, id, '--endpoints', cluster.endpoints]);
    expect(ended).toMatchObject({ code: 0 });
  };
  const add = async (id: string): Promise<void> => {
    const node = await cluster.backend.addNode(id);
    node.launch();
    await waitFor(`${id} to ask`, async () =>
      (await node.status()).waitingFor.includes('quorate member add') ? true : undefined,
    );
    await change('add', id);
    await node.ready();
  };
  const connected = (): readonly string[] =>
    db
      .status()
      .endpoints.flatMap(({ state, node }) => (state === 'connected' && node !== null ? [node] : []));
  const connectedTo = async (...ids: readonly string[]): Promise<void> => {
    await waitFor(
      `connections to ${ids.join()}`,
      async () => await Promise.resolve(connected().toSorted().join() === ids.join() ? true : undefined),
    );
  };

  await add('n2');
  await change('remove', 'n1');
  await waitFor('n1 to wait until it is added again', async () =>
    (await cluster.node('n1').status()).waitingFor.includes('quorate member add') ? true : undefined,
  );
  await connectedTo('n2');
  const seen = new Set<string>();
  const looking = setInterval(() => seen.add(connected().toSorted().join()), 1);
  await add('n3');
  await connectedTo('n2', 'n3');
  clearInterval(looking);
  expect([...seen].filter((ids) => !ids.startsWith('n2'))).toEqual([]);
  await db.put('last', 'n3');
});
