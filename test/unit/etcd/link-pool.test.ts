import { Socket } from 'node:net';
import { expect, test } from 'vitest';

import { LinkPool } from '../../../src/etcd/link/link-pool.ts';
import type { NodeLink } from '../../../src/etcd/link/node-link.ts';
import type { Principal } from '../../../src/kv/contract/principal.ts';
import { AsyncWorkMeter } from '../../../src/server/scheduling/async-work-meter.ts';
import { clientPort } from '../../support/client-port.ts';
import { hostClock, newScheduler } from '../../support/scheduler.ts';

test('when a proxy sends calls of many principals, only the links of the 256 most recent principals stay open', () => {
  const links = new LinkPool(new AsyncWorkMeter(newScheduler().io, hostClock).wait);
  const proxy = new Socket();
  const port = clientPort();
  const linkOf = (principal: Principal): NodeLink =>
    links.linkFor(proxy, {
      principal,
      connect: (adapter) => port.open({ principal, protocol: 'etcd' }, adapter),
    });
  const first = linkOf('user:first');
  for (let number = 0; number < 1_000; number += 1) {
    linkOf(`address:${number}`);
    linkOf('user:first');
  }
  expect(port.count).toBe(256);
  expect(first.isClosed).toBe(false);
  proxy.destroy();
});
