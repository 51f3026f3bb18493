import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { createStateMachine } from '../../../../src/kv/index.ts';
import { NodeAccess } from '../../../../src/server/access/authentication/node-access.ts';
import { ConsoleOrigins } from '../../../../src/server/runtime/events/console-origins.ts';
import { HttpBackend } from '../../../../src/server/admin/node-admin.ts';
import type { LoopEvent } from '../../../../src/server/runtime/core/loop-types.ts';
import { NodeMetrics } from '../../../../src/server/runtime/metrics/node-metrics.ts';
import type { NodeStatus } from '../../../../src/server/status/node-status.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/defaults.ts';
import { accessStateOf } from '../../../support/access-rules.ts';
import { httpBodies } from '../../../support/http-bodies.ts';
import { put } from '../../kv/store.ts';
import { interruptionError } from '../../../../src/server/node/node-errors.ts';
import { clientPort } from '../../../support/client-port.ts';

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
): { readonly http: HttpBackend; readonly closeAll: (why: 'behind' | 'stopping') => void } {
  const port = clientPort({ post });
  const status = { phase, waitingFor: 'opening the log' };
  const access = new NodeAccess({ hasTls: false });
  access.update(accessStateOf(rules));
  const http = new HttpBackend(
    {
      core: () => ({
        post,
        readLog: () => expect.unreachable(),
        clientUsage: () => [],
        ageOf: () => null,
        takeSnapshot: () => Promise.reject(new Error('nobody asks for one')),
        meters: new NodeMetrics(),
        raft: { status: () => ({ peers: [] }) },
        machine: createStateMachine(),
      }),
      faults: undefined,
      access,
      accessSaved: () => Promise.resolve(),
      hasState: () => true,
      ports: () => expect.unreachable(),
      init: () => expect.unreachable(),
      recover: () => expect.unreachable(),
      changeMembers: () => Promise.resolve(false),
      connect: (client, adapter) => port.open(client, adapter),
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the code under test uses nothing else
      status: () => status as NodeStatus,
      condition: () => status,
      events: {
        since: () => ({ uptimeMs: 0, events: [], load: [], bucketsMs: [] }),
        log: { error: () => {}, warn: () => {}, info: () => {}, debug: () => {} },
        problems: new Map(),
        consoleOrigins: new ConsoleOrigins(false),
      },
    },
    DEFAULT_LIMITS,
    httpBodies(),
  );
  const closeAll = (why: 'behind' | 'stopping'): void => {
    port.closeAll(interruptionError(why));
    http.rejectOpenTransfers(interruptionError(why));
  };
  return { http, closeAll };
}

test.each([
  ['behind', 'NO_QUORUM', 'installing a snapshot'],
  ['stopping', 'SHUTTING_DOWN', 'is stopping'],
] as const)(
  'open HTTP requests that are aborted because the node is %s fail with the retryable code %s',
  async (why, code, words) => {
    const { http, closeAll } = requests('serving');
    const responses = [http.ownClient.read(READ), http.ownClient.write(WRITE)].map((each) =>
      each.catch((error: unknown) => error),
    );
    closeAll(why);
    expect(await Promise.all(responses)).toMatchObject([
      { code, retryable: true, outcome: 'not-applied', message: expect.stringContaining(words) },
      { code, retryable: true, outcome: 'unknown', message: expect.stringContaining(words) },
    ]);
  },
);

test('requests to a stopped node are answered at once', async () => {
  const { http, closeAll } = requests('stopping');
  closeAll('behind');
  const open = http.ownClient.read(READ).catch((error: unknown) => error);
  closeAll('stopping');
  await expect(http.ownClient.write(WRITE)).rejects.toMatchObject({
    code: 'SHUTTING_DOWN',
    outcome: 'not-applied',
  });
  expect(await open).toMatchObject({ code: 'SHUTTING_DOWN' });
});

test('a request to a node that is still starting fails with NO_QUORUM and the current startup step', async () => {
  await expect(requests('starting').http.ownClient.read(READ)).rejects.toMatchObject({
    code: 'NO_QUORUM',
    message: 'this node does not serve yet: opening the log',
  });
});

test('the loop cancels requests of clients that have disconnected', async () => {
  const heard: LoopEvent['type'][] = [];
  const { http } = requests('serving', ({ type }) => void heard.push(type));
  const response = new EventEmitter();
  const open = http
    .forCaller({ principal: 'user:ci', credential: '', address: '' })
    .client(response)
    .write(WRITE)
    .catch((error: unknown) => error);
  response.emit('close');
  expect(heard).toEqual(['clientOpened', 'clientMessages', 'clientClosed']);
  expect(await open).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
});

test('a route that needs a right refuses a principal without it', () => {
  const { http } = requests('serving', undefined, 'user app readwrite *\nuser ops all');
  const transferBy = (principal: `user:${string}`) => () =>
    http.forCaller({ principal, credential: '', address: '' }).require({ right: 'all' }, 'transfer');
  expect(transferBy('user:app')).toThrow(expect.objectContaining({ code: 'PERMISSION_DENIED' }));
  expect(transferBy('user:ops')).not.toThrow();
});
