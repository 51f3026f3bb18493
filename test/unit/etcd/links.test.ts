import { Socket } from 'node:net';
import { expect, test } from 'vitest';

import { Links } from '../../../src/etcd/link/links.ts';
import type { NodeLink } from '../../../src/etcd/link/node-link.ts';
import type { Caller } from '../../../src/kv/contract/caller.ts';
import { MeasuredWork } from '../../../src/server/scheduling/measured-work.ts';
import { hostClock, newScheduler } from '../../support/scheduler.ts';
import { clientPort } from '../../support/client-port.ts';

test('when a proxy sends calls of many callers, only the links of the 256 most recent callers stay open', () => {
  const links = new Links(new MeasuredWork(newScheduler().io, hostClock).wait);
  const proxy = new Socket();
  const port = clientPort();
  const linkOf = (caller: Caller): NodeLink =>
    links.of(proxy, { caller, connect: (adapter) => port.open({ caller, protocol: 'etcd' }, adapter) });
  const first = linkOf('token:first');
  for (let number = 0; number < 1_000; number += 1) {
    linkOf(`address:${number}`);
    linkOf('token:first');
  }
  expect(port.count).toBe(256);
  expect(first.isClosed).toBe(false);
  proxy.destroy();
});
