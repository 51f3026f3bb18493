import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';

import { nodeClient } from '../../../src/cli/cluster/node-client.ts';
import { parseEndpoint } from '../../../src/wire/names/endpoints.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';

type Reaction = (response: ServerResponse) => unknown;

const admin = nodeClient({ endpoints: '' });
const hangUp: Reaction = (response) => response.destroy();
const deny: Reaction = (response) =>
  response.writeHead(403).end('{"code":"PERMISSION_DENIED","message":"no"}');

/** Returns the address of a server that takes one of the reactions from the list for each request. */
async function serve(reactions: Reaction[]): Promise<string> {
  const [node = ''] = await freeAddresses(1);
  const server = createServer((_request, response) => void reactions.shift()?.(response));
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(parseEndpoint(node)), 'listening');
  return node;
}

test.for<readonly [string, Reaction]>([
  ['a closed connection', hangUp],
  ['silence', () => {}],
  ['half a response', (response) => response.write('{"lea', () => response.destroy())],
  ["a proxy's error page", (response) => response.writeHead(504).end('Gateway Timeout')],
  ["a proxy's error in JSON", (response) => response.writeHead(504).end('{"code":"TIMEOUT","message":""}')],
  ['a response of another shape', (response) => response.end('{}')],
])('after %s, a transfer has the outcome unknown, and is not retried', async ([, reaction]) => {
  const reactions = [reaction, deny];
  const options = { node: await serve(reactions), timeoutMs: 500, retryForMs: 30_000 };
  await expect(admin.call('transfer', {}, options)).rejects.toMatchObject({
    outcome: 'unknown',
    details: { hint: expect.stringContaining('quorate status') },
  });
  expect(reactions).toEqual([deny]);
});

test('the outcome stays unknown if the repetition of a change is rejected', async () => {
  const options = { node: await serve([hangUp, deny]), retryForMs: 30_000 };
  await expect(admin.call('place', { clear: true }, options)).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
    outcome: 'unknown',
  });
});

test('a read, a dry run and a change without a connection have changed nothing', async () => {
  const node = await serve([hangUp, hangUp, hangUp]);
  const [closed = ''] = await freeAddresses(1);
  const failure = { code: 'UNAVAILABLE', outcome: 'not-applied' };
  await expect(admin.call('members', {}, { node })).rejects.toMatchObject(failure);
  await expect(admin.call('place', { voters: 'a=1', dryRun: true }, { node })).rejects.toMatchObject(failure);
  await expect(admin.call('recover', { step: 'survey', request: '{}' }, { node })).rejects.toMatchObject(
    failure,
  );
  await expect(admin.call('transfer', {}, { node: closed })).rejects.toMatchObject(failure);
});
