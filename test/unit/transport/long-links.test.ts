import { expect, test } from 'vitest';

import { parseEndpoint } from '../../../src/wire/names/endpoints.ts';
import { Lane } from '../../support/faults/lane.ts';
import { LinkProxy } from '../../support/faults/link-proxy.ts';
import { readIndexRequest } from './messages.ts';
import { TestNode, until } from './test-node.ts';

const ROUND_TRIP_MS = 600;

test('a link is established even if each round trip takes longer than the timeout for an unresponsive peer', async () => {
  await using n1 = await TestNode.open('n1');
  await using n2 = await TestNode.open('n2');
  const forth = new Lane('n1', 'n2');
  const back = new Lane('n2', 'n1');
  for (const lane of [forth, back]) lane.setCondition({ kind: 'delay', ms: ROUND_TRIP_MS / 2, jitterMs: 0 });
  const network = await LinkProxy.listen(n2.listener.address, forth, back);
  n2.join({});
  n1.join({ n2: parseEndpoint(network.address) });
  await until('a link', () => n1.links.isUp('n2') && n2.links.isUp('n1'));
  n1.links.send('n2', readIndexRequest(1));
  n1.links.flush();
  await until('a message', () => n2.received.length === 1);
  expect([n1.eventSummaries, n2.eventSummaries]).toEqual([['up n2'], ['up n1', '1 messages from n1']]);
  await network.close();
});
