import { expect, test } from 'vitest';

import { LocalClient } from '../../../../../src/api/local-client.ts';
import type { AnyQuery } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import type { ClientPort } from '../../../../../src/server/loop/clients/client-port.ts';
import type { ReceivedMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import { DEFAULT_LIMITS } from '../../../../../src/wire/node-defaults.ts';
import { clientPort } from '../../../../support/client-port.ts';

const key = Uint8Array.of(1);
const range = { start: key, end: null };
const READ = {
  timeoutMs: 1_000,
  level: 'local',
  minRevision: 0,
  query: { type: 'get', keys: [key] },
} as const;

/** A client in the node's process, and what the node's event loop has received from it. */
function connected(): { client: LocalClient; port: ClientPort; received: readonly ReceivedMessage[] } {
  const received: ReceivedMessage[] = [];
  const port = clientPort({
    post: (event) => event.type === 'clientMessages' && received.push(...event.messages),
  });
  const client = new LocalClient((adapter) => port.open({ principal: 'user:ci', protocol: 'etcd' }, adapter));
  return { client, port, received };
}

test('a request reaches the event loop without a hello, and without being encoded or copied', () => {
  const { client, received } = connected();
  void client.read(READ);
  expect(received).toEqual([{ type: 'read', id: 1, ...READ }]);
  expect(received[0]?.type === 'read' && received[0].query).toBe(READ.query);
});

test.each<[string, AnyQuery]>([
  [
    'a limit of 2^63',
    { type: 'scan', range, limit: 2 ** 63, reverse: false, keysOnly: false, countOnly: false },
  ],
  ['a fraction as revision', { type: 'historical', revision: 1.5, read: READ.query }],
  ['a token that is not a number', { type: 'fenceVerify', waitQueue: key, token: Number.NaN }],
  ['a lease beyond 64 bits', { type: 'leaseInspect', id: 2n ** 63n, after: null }],
  [
    'a negative version in a transaction',
    {
      type: 'txn',
      when: [{ target: range, operator: '=', operand: { type: 'version', number: -1 } }],
      do: [],
      otherwise: [],
    },
  ],
])('a read with %s is invalid, and the next request of its connection is not', (_what, query) => {
  const { client, received } = connected();
  for (const request of [{ ...READ, query }, READ]) void client.read(request);
  expect(received).toMatchObject([
    { type: 'invalid', id: 1, code: 'INVALID_ARGUMENT' },
    { type: 'read', id: 2 },
  ]);
});

test('a watch from revision 0, and a write that is too large for a frame, are invalid', () => {
  const { client, received } = connected();
  client.watch({ range, from: 0, filter: 'all', previous: false, progressMs: 0, creditBytes: 1 }, () => {});
  const value = new Uint8Array(DEFAULT_LIMITS.maxValueBytes);
  const put = { type: 'put', key, value, conditions: [], returnPrevious: false } as const;
  void client.write({ timeoutMs: 1_000, operation: { type: 'txn', when: [], do: [put], otherwise: [put] } });
  expect(received).toMatchObject([{ code: 'INVALID_ARGUMENT' }, { code: 'REQUEST_TOO_LARGE' }]);
});

test('a write on a connection that the node rejects immediately fails as not applied', async () => {
  const { client, port } = connected();
  const rejection = { code: 'NO_QUORUM', message: 'not a member', outcome: 'not-applied' } as const;
  port.send(1, { type: 'failed', id: 0, details: {}, ...rejection });
  port.close(1);
  const written = client.write({ timeoutMs: 1_000, operation: { type: 'increment', key, by: 1n } });
  port.flush();
  await expect(written).rejects.toMatchObject(rejection);
  expect(port.count).toBe(0);
});
