/**
 * Clients without credentials flood a real node with passwords and tokens.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { waitFor } from '../support/harness/wait-for.ts';
import { SecuredNode } from './support/secured-node.ts';

const RULES = 'user client all\nuser ops all\n';
const LOGIN = 'Auth/Authenticate';

test('a user logs in again while guesses from its address fill the queue', async () => {
  await using node = await SecuredNode.start(RULES);
  const ann = { 1: 'ann', 2: 'secret' };
  expect(await node.call('ops', 'Auth/UserAdd', ann)).toBe('OK');
  expect(await node.call(null, LOGIN, ann)).toBe('OK');
  const flood = { isOn: true, count: 0, answers: new Set<string>() };
  const guess = async (): Promise<void> => {
    while (flood.isOn) {
      flood.count += 1;
      flood.answers.add(await node.call(null, LOGIN, { 1: `user${flood.count}`, 2: 'x' }));
    }
  };
  for (let count = 0; count < 40; count += 1) void guess();
  try {
    await waitFor('a full queue', () => flood.answers.has('etcdserver: too many requests') || undefined);
    expect(await node.open(null, LOGIN, node.connect()).end(ann)).toBe('OK');
    const answer = await node.http(null, '/v3/auth/authenticate', { name: 'ann', password: 'secret' });
    expect(answer.status).toBe(200);
  } finally {
    flood.isOn = false;
  }
});

test('a connection without a valid token is slowed down, and can still log in', async () => {
  await using node = await SecuredNode.start(RULES);
  await node.revokeToken('former');
  const begunAt = performance.now();
  const flood = async (): Promise<void> => {
    const session = node.connect();
    for (let round = 0; round < 20; round += 1) {
      await Promise.all(Array.from({ length: 100 }, () => node.open('former', 'KV/Range', session).end({})));
    }
    expect(await node.open('ops', 'KV/Range', session).end({ 1: 'a' })).toBe('OK');
  };
  await Promise.all([flood(), flood()]);
  // Each connection alone is paused for 4 s. A busy machine only adds to that.
  expect(performance.now() - begunAt).toBeGreaterThan(3_500);
});
