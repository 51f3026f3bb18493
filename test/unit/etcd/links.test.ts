import { Socket } from 'node:net';
import { expect, test } from 'vitest';

import { Links } from '../../../src/etcd/link/links.ts';
import type { LocalSocket } from '../../../src/etcd/link/local-socket.ts';
import { Turns } from '../../../src/etcd/link/turns.ts';

test('of a proxy with calls of many callers, only the links that were used last are kept', async () => {
  const links = new Links(new Turns({ now: () => 0, isShared: () => false, endOfTurn: () => {} }));
  const proxy = new Socket();
  const open = new Set<LocalSocket>();
  const linkOf = (caller: string): void => {
    links.of(proxy, {
      caller,
      connect: (socket) => {
        open.add(socket);
        socket.once('close', () => open.delete(socket));
      },
    });
  };
  linkOf('first');
  const [first] = open;
  for (let number = 0; number < 1_000; number += 1) {
    linkOf(`address:${number}`);
    linkOf('first');
  }
  // Links report their end in a microtask.
  await Promise.resolve();
  expect(open.size).toBe(256);
  expect(first !== undefined && open.has(first)).toBe(true);
  proxy.destroy();
});
