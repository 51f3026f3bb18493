import { Socket } from 'node:net';
import { expect, test } from 'vitest';

import { Links } from '../../../src/etcd/link/links.ts';
import type { LocalSocket } from '../../../src/etcd/link/local-socket.ts';
import { Turns } from '../../../src/etcd/link/turns.ts';
import type { Caller } from '../../../src/kv/contract/caller.ts';
import { BulkPauses } from '../../../src/server/clients/bulk-pauses.ts';
import { stoppedClock } from '../../support/stopped-clock.ts';

test('when a proxy sends calls of many callers, only the links of the 256 most recent callers stay open', async () => {
  const clock = stoppedClock();
  const links = new Links(
    new Turns({ ...clock, isShared: () => false, pauses: new BulkPauses(clock, undefined) }),
  );
  const proxy = new Socket();
  const open = new Set<LocalSocket>();
  const linkOf = (caller: Caller): void => {
    links.of(proxy, {
      caller,
      connect: (socket) => {
        open.add(socket);
        socket.once('close', () => open.delete(socket));
      },
    });
  };
  linkOf('token:first');
  const [first] = open;
  for (let number = 0; number < 1_000; number += 1) {
    linkOf(`address:${number}`);
    linkOf('token:first');
  }
  // Links report their end in a microtask.
  await Promise.resolve();
  expect(open.size).toBe(256);
  expect(first !== undefined && open.has(first)).toBe(true);
  proxy.destroy();
});
