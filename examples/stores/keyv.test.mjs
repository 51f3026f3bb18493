import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite';
import { Keyv } from 'keyv';
import { connect } from 'quorate-kv';
import { KeyvStore } from 'quorate-kv/keyv';
import { startTestCluster } from 'quorate-kv/testing';
import * as vitest from 'vitest';

const cluster = await startTestCluster({ nodes: 1 });
const db = await connect(cluster.url);

vitest.afterAll(async () => {
  await db.close();
  await cluster.close();
});

// @ts-expect-error The suite's types name vitest 4, but it uses nothing that vitest 5 has removed.
keyvTestSuite(vitest, Keyv, () => new KeyvStore(db));

/**
 * Declares a test of the suite. One of them passes a store to two Keyv instances, which must be rejected
 * because `clear` could not tell them apart. The test of namespaces below covers the iterator instead.
 * @param {string} title
 * @param {(context: import('vitest').TestContext) => Promise<void>} run
 */
function it(title, run) {
  if (title !== "iterator() doesn't yield values from other namespaces") return vitest.it(title, run);
  return vitest.it('a store cannot serve two Keyv instances', async (context) => {
    await vitest.expect(run(context)).rejects.toThrow('already belongs to a Keyv instance');
  });
}

// @ts-expect-error As above.
keyvIteratorTests({ ...vitest, it }, Keyv, () => new KeyvStore(db));

vitest.test('the cluster deletes an expired value that no client reads again', async () => {
  const deletes = db.watch('keyv/keyv/keyv:short', { filter: 'deletes' });
  await deletes.started();
  await new Keyv({ store: new KeyvStore(db) }).set('short', 'lived', 20.5);
  for await (const { events } of deletes) {
    vitest.expect(events).toHaveLength(1);
    break;
  }
});

vitest.test.for([true, false])('namespaces are separate, with useKeyPrefix: %s', async (useKeyPrefix) => {
  const [cleared, ...others] = ['a', 'a:b', 'a/b', 'ab'].map(
    (namespace) => new Keyv({ store: new KeyvStore(db), namespace, useKeyPrefix }),
  );
  await db.delete({ all: true });
  for (const keyv of [cleared, ...others]) await keyv.set('name', keyv.namespace);
  await cleared.clear();
  vitest.expect(await cleared.get('name')).toBeUndefined();
  for (const keyv of others) {
    // Keyv cuts a key at its first colon, so only the values of the namespace `a:b` are comparable.
    const values = [];
    for await (const [, value] of keyv.iterator?.(undefined) ?? []) values.push(value);
    vitest.expect(values).toEqual([keyv.namespace]);
  }
});

vitest.test('a value with an infinite TTL is stored', async () => {
  const keyv = new Keyv({ store: new KeyvStore(db) });
  await keyv.set('long', 'lived', Infinity);
  vitest.expect(await keyv.get('long')).toBe('lived');
});
