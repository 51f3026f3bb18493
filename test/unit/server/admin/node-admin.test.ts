import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';

import type { NodeStatus } from '../../../../src/admin/status.ts';
import { createStateMachine } from '../../../../src/kv/index.ts';
import { createPeerTasks } from '../../../../src/server/admin/call-route.ts';
import type { NodeAdmin } from '../../../../src/server/admin/node-admin.ts';
import type { LoopEvent } from '../../../../src/server/contract/loop-types.ts';
import { interruptionError } from '../../../../src/server/node/node-errors.ts';
import { clientPort } from '../../../support/client-port.ts';
import { adminRuntime, nodeAdmin } from '../../../support/node-admin.ts';
import { put } from '../../kv/store.ts';

const READ = {
  level: 'linearizable',
  minRevision: 0,
  timeoutMs: 1_000,
  query: { type: 'get', keys: [] },
} as const;
const WRITE = { timeoutMs: 1_000, operation: put('a', '1') };

/** The routes of a node whose loop never answers. `post` receives the messages. */
function requests(
  phase: NodeStatus['phase'],
  post: (event: LoopEvent) => void = () => {},
  rules = 'auth off',
): { readonly admin: NodeAdmin; readonly closeAll: (why: 'behind' | 'stopping') => void } {
  const port = clientPort({ post });
  const status = { phase, waitingFor: 'opening the log' };
  const admin = nodeAdmin(
    {
      current: { serving: adminRuntime(createStateMachine(), { post }) },
      connect: (client, adapter) => port.open(client, adapter),
      condition: () => status,
    },
    rules,
  );
  const closeAll = (why: 'behind' | 'stopping'): void => {
    port.closeAll(interruptionError(why));
    admin.rejectOpenTransfers(interruptionError(why));
  };
  return { admin, closeAll };
}

test.each([
  ['behind', 'NO_QUORUM', 'installing a snapshot'],
  ['stopping', 'SHUTTING_DOWN', 'is stopping'],
] as const)(
  'open HTTP requests that are aborted because the node is %s fail with the retryable code %s',
  async (why, code, words) => {
    const { admin, closeAll } = requests('serving');
    const responses = [admin.ownClient.read(READ), admin.ownClient.write(WRITE)].map((each) =>
      each.catch((error: unknown) => error),
    );
    closeAll(why);
    expect(await Promise.all(responses)).toMatchObject([
      { code, retryable: true, outcome: 'not-applied', message: expect.stringContaining(words) },
      { code, retryable: true, outcome: 'unknown', message: expect.stringContaining(words) },
    ]);
  },
);

test('requests to a stopped node get an immediate response', async () => {
  const { admin, closeAll } = requests('stopping');
  closeAll('behind');
  const open = admin.ownClient.read(READ).catch((error: unknown) => error);
  closeAll('stopping');
  await expect(admin.ownClient.write(WRITE)).rejects.toMatchObject({
    code: 'SHUTTING_DOWN',
    outcome: 'not-applied',
  });
  expect(await open).toMatchObject({ code: 'SHUTTING_DOWN' });
});

test('a request to a node that is still starting fails with NO_QUORUM and the current startup step', async () => {
  await expect(requests('starting').admin.ownClient.read(READ)).rejects.toMatchObject({
    code: 'NO_QUORUM',
    message: 'this node is not serving yet: opening the log',
  });
});

test('the loop cancels requests of clients that have disconnected', async () => {
  const heard: LoopEvent['type'][] = [];
  const { admin } = requests('serving', ({ type }) => void heard.push(type));
  const response = new EventEmitter();
  const open = admin
    .clientFor({ principal: 'user:ci' }, response)
    .write(WRITE)
    .catch((error: unknown) => error);
  response.emit('close');
  expect(heard).toEqual(['clientOpened', 'clientMessages', 'clientClosed']);
  expect(await open).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
});

test('a route that needs a permission rejects a principal without it', () => {
  const { admin } = requests('serving', undefined, 'user app readwrite *\nuser ops all');
  const transferBy = (principal: `user:${string}`) => () =>
    admin.require({ principal }, { permission: 'all' }, 'transfer');
  expect(transferBy('user:app')).toThrow(expect.objectContaining({ code: 'PERMISSION_DENIED' }));
  expect(transferBy('user:ops')).not.toThrow();
});

test('a transfer that is open when the core stops has the outcome unknown', async () => {
  const { admin, closeAll } = requests('serving');
  const open = admin.transfer(null);
  closeAll('stopping');
  await expect(open).rejects.toMatchObject({ code: 'SHUTTING_DOWN', outcome: 'unknown' });
});

test('the leader checks the permission of a route that a follower has passed on', async () => {
  const admin = Object.assign(nodeAdmin({}, 'user app observe\nuser ops all'), {
    catchUp: () => Promise.resolve(1),
  });
  const transferBy = (principal: `user:${string}`) =>
    createPeerTasks(admin).authorize({ principal }, 1_000, { type: 'route', name: 'transfer', query: '' });
  await expect(transferBy('user:app')).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
  await transferBy('user:ops');
});

test.for(['init', 'recover', 'status', 'snapshot', 'reportBackup', 'constructor'])(
  'the leader does not take %s from a peer',
  async (name) => {
    const handled = createPeerTasks(nodeAdmin()).handle(
      { type: 'route', name, query: '' },
      { principal: 'user:root' },
    );
    await expect(handled).rejects.toThrow('does not accept forwarded');
  },
);
