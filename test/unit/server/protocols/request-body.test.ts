import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';

import { readBody } from '../../../../src/server/protocols/http/bodies.ts';
import { httpBodies } from '../../../support/http-bodies.ts';

test('large bodies that have arrived together are read in different turns, and small ones immediately', async () => {
  const from = { principal: 'address:10.0.0.1', bodies: httpBodies() } as const;
  const read: number[] = [];
  const all = [60_000, 60_001, 60_002, 10].map(async (bytes) => {
    const request = new IncomingMessage(new Socket());
    request.push(Buffer.alloc(bytes));
    request.push(null);
    read.push((await readBody(request, from, 100_000)).length);
  });
  await setImmediate();
  expect(read[0]).toBe(10);
  expect(read.length).toBeLessThan(3);
  await Promise.all(all);
  expect(read).toEqual([10, 60_000, 60_001, 60_002]);
});
