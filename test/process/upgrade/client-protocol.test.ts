/** @module-tag long */
import { expect, onTestFinished, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { startCluster } from '../../support/cluster.ts';
import { Build } from '../../support/edited-build.ts';
import { NEXT_CLIENT_PROTOCOL } from './next-client-protocol.ts';

test('clients of one protocol version work with nodes of the other, in both directions', {
  timeout: 300_000,
}, async () => {
  const next = await Build.edited(NEXT_CLIENT_PROTOCOL);
  onTestFinished(() => next.dispose());
  const { connect: connectNext }: { readonly connect: typeof connect } = await import(next.client);
  for (const [client, main] of [
    [connect, next.main],
    [connectNext, undefined],
    [connectNext, next.main],
  ] as const) {
    await using cluster = await startCluster({ nodes: 1, main });
    await using db = await client(cluster.endpoints);
    const watch = db.watch({ prefix: 'k/' });
    const { revision } = await db.put('k/a', 'one');
    for await (const { events } of watch) {
      expect(events[0]?.entry?.text()).toBe('one');
      break;
    }
    await using lock = await db.lock('l');
    await db.put('k/a', 'two', { fence: lock, ifRevision: revision });
    await db.transact(async (tx) => tx.put('k/b', (await tx.get('k/a'))?.text() ?? ''));
    expect(await db.count({ prefix: 'k/' })).toBe(2);
    await expect(db.put('k/a', 'x', { ifRevision: revision })).rejects.toMatchObject({ code: 'CONFLICT' });
  }
});
