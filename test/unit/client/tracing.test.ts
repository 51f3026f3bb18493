import { channel } from 'node:diagnostics_channel';
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { NodeMetrics } from '../../../src/server/metrics/node-metrics.ts';
import { LARGE_VALUE, MAX_LARGE_WRITES } from './engine-fixture.ts';
import { ScriptedNode } from './scripted-node.ts';

test('a node publishes completed and rejected requests on its diagnostics channel only while there is a subscriber', () => {
  const requests = channel('quorate.test.request');
  const meters = new NodeMetrics(() => 0, requests);
  const heard: unknown[] = [];
  const hear = (message: unknown): void => void heard.push(message);
  meters.recordResponse('read', 1);
  requests.subscribe(hear);
  meters.recordResponse('write', 2);
  meters.recordRejection('NO_QUORUM');
  requests.unsubscribe(hear);
  meters.recordResponse('read', 3);
  expect(heard).toEqual([{ kind: 'write', ms: 2 }, { code: 'NO_QUORUM' }]);
});

test('calls that the client rejects under overload are reported, each with its operation', async () => {
  await using node = await ScriptedNode.start({ write: () => {} });
  await using db = await connect(node.url, { sessions: false });
  const failed: unknown[] = [];
  const calls = channel('tracing:quorate.call:error');
  const hear = (message: unknown): void => void failed.push(message);
  const puts = Array.from({ length: MAX_LARGE_WRITES }, () => db.put('a', LARGE_VALUE));
  calls.subscribe(hear);
  try {
    for (const call of [db.put('a', '1'), db.increment('a')]) {
      await expect(call).rejects.toMatchObject({ code: 'OVERLOADED' });
    }
  } finally {
    calls.unsubscribe(hear);
  }
  expect(failed).toMatchObject([
    { operation: 'put', error: { code: 'OVERLOADED' } },
    { operation: 'increment', error: { code: 'OVERLOADED' } },
  ]);
  const settled = Promise.allSettled(puts);
  await db.close();
  await settled;
});
