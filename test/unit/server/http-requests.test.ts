import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { createStateMachine } from '../../../src/kv/index.ts';
import { AccessRules } from '../../../src/server/authorization/access-rules.ts';
import { HttpRequests } from '../../../src/server/http/requests.ts';
import type { LoopEvent } from '../../../src/server/contract/loop-io.ts';
import { Meters } from '../../../src/server/metrics/meters.ts';
import type { NodeStatus } from '../../../src/server/status/node-status.ts';
import type { ClientMessage } from '../../../src/wire/messages/client-protocol.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/defaults.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { httpBodies } from '../../support/http-bodies.ts';
import { put } from '../kv/store.ts';

const READ: Extract<ClientMessage, { type: 'read' }> = {
  type: 'read',
  id: 1,
  level: 'linearizable',
  minRevision: 0,
  timeoutMs: 1_000,
  query: { type: 'get', keys: [] },
};
const WRITE: Extract<ClientMessage, { type: 'write' }> = {
  type: 'write',
  id: 1,
  session: 0n,
  sequence: 0,
  timeoutMs: 1_000,
  operation: encodeOperation(put('a', '1')),
};

/** The routes of a node whose loop never answers. `post` receives the messages. */
function requests(
  phase: NodeStatus['phase'],
  post: (event: LoopEvent) => void = () => {},
  rules?: AccessRules,
): HttpRequests {
  let connection = 0;
  const status = { phase, waitingFor: 'opening the log' };
  return new HttpRequests(
    {
      core: () => ({
        post,
        takeSnapshot: () => Promise.reject(new Error('nobody asks for one')),
        meters: new Meters(),
        raft: { status: () => ({ peers: [] }) },
        machine: createStateMachine(),
      }),
      faults: undefined,
      rules: rules && { rules },
      init: () => expect.unreachable(),
      changeMembers: () => Promise.resolve(false),
      nextId: () => (connection += 1),
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the code under test uses nothing else
      status: () => status as NodeStatus,
      condition: () => status,
      past: {
        since: () => ({ uptimeMs: 0, events: [], load: [], bucketsMs: [] }),
        log: { error: () => {}, warn: () => {}, info: () => {}, debug: () => {} },
        problems: new Map(),
      },
    },
    DEFAULT_LIMITS,
    httpBodies(),
  );
}

test.each([
  ['behind', 'NO_QUORUM', 'installing a snapshot'],
  ['stopping', 'SHUTTING_DOWN', 'is stopping'],
] as const)(
  'open HTTP requests that are aborted because the node is %s fail with the retryable code %s',
  async (why, code, words) => {
    const http = requests('serving');
    const answers = [http.submit(READ, 'token:ci'), http.submit(WRITE, 'token:ci')].map((each) =>
      each.catch((error: unknown) => error),
    );
    http.closeAll(why);
    expect(await Promise.all(answers)).toMatchObject([
      { code, retryable: true, outcome: 'not-applied', message: expect.stringContaining(words) },
      { code, retryable: true, outcome: 'unknown', message: expect.stringContaining(words) },
    ]);
  },
);

test('requests to a stopped node are answered at once', async () => {
  const http = requests('stopping');
  http.closeAll('behind');
  const open = http.submit(READ, 'token:ci').catch((error: unknown) => error);
  http.closeAll('stopping');
  await expect(http.submit(WRITE, 'token:ci')).rejects.toMatchObject({
    code: 'SHUTTING_DOWN',
    outcome: 'not-applied',
  });
  expect(await open).toMatchObject({ code: 'SHUTTING_DOWN' });
});

test('a request to a node that is still starting fails with NO_QUORUM and the current startup step', async () => {
  await expect(requests('starting').submit(READ, 'token:ci')).rejects.toMatchObject({
    code: 'NO_QUORUM',
    message: 'the node does not serve yet: opening the log',
  });
});

test('the loop cancels requests of clients that have disconnected', async () => {
  const heard: LoopEvent['type'][] = [];
  const http = requests('serving', ({ type }) => void heard.push(type));
  const response = new EventEmitter();
  const open = http.submit(WRITE, 'token:ci', response).catch((error: unknown) => error);
  response.emit('close');
  expect(heard).toEqual(['clientOpened', 'clientMessages', 'clientClosed']);
  expect(await open).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
});

test('a route that needs a right refuses a caller without it', () => {
  const http = requests(
    'serving',
    undefined,
    AccessRules.parse('token:app readwrite *\ntoken:ops all', 'rules'),
  );
  const transferBy = (caller: `token:${string}`) => () =>
    http.askedBy(caller).require({ right: 'all' }, 'transfer');
  expect(transferBy('token:app')).toThrow(expect.objectContaining({ code: 'PERMISSION_DENIED' }));
  expect(transferBy('token:ops')).not.toThrow();
});
