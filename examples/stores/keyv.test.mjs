import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite';
import { Keyv } from 'keyv';
import { connect } from 'quorate';
import { startTestCluster } from 'quorate/testing';
import * as vitest from 'vitest';

import { KeyvStore } from './keyv-store.mjs';

const cluster = await startTestCluster();
const db = await connect(cluster.url);

vitest.afterAll(async () => {
  await db.close();
  await cluster.close();
});

keyvTestSuite(vitest, Keyv, () => new KeyvStore(db));
keyvIteratorTests(vitest, Keyv, () => new KeyvStore(db));

vitest.test('the cluster deletes an expired value that no client reads again', async () => {
  const deletes = db.watch('keyv/keyv:short', { filter: 'deletes' });
  await deletes.started();
  await new Keyv({ store: new KeyvStore(db) }).set('short', 'lived', 20.5);
  for await (const { events } of deletes) {
    vitest.expect(events).toHaveLength(1);
    break;
  }
});
