import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';

import { nodeClient } from '../../../src/cli/cluster/node-client.ts';
import { downloadSnapshot } from '../../../src/cli/commands/snapshot/download.ts';

const OPTIONS = { connection: { endpoints: '' }, timeoutMs: 50, interrupt: new AbortController().signal };

function download(node: string, timeoutMs: number): AsyncGenerator<Uint8Array> {
  return nodeClient(OPTIONS.connection).download('log', { after: 0 }, { node, timeoutMs });
}

async function serve(respond: RequestListener): Promise<string> {
  const server = createServer(respond).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const address = server.address();
  if (address === null || typeof address === 'string') expect.unreachable('it listens on a port');
  return `127.0.0.1:${address.port}`;
}

test('a snapshot download succeeds although the node takes longer than --timeout to begin its response', async () => {
  const node = await serve((_request, response) => void setTimeout(() => response.end('all'), 500));
  expect(await text(downloadSnapshot(node, OPTIONS))).toBe('all');
});

test('without interim responses, a snapshot download waits only while the node is alive', {
  tags: ['long'],
}, async () => {
  const [slow, frozen] = await Promise.all([
    serve(({ url }, response) => void setTimeout(() => response.end('all'), url === '/livez' ? 0 : 5_000)),
    serve(() => {}),
  ]);
  const failure = expect(text(downloadSnapshot(frozen, OPTIONS))).rejects.toThrow(
    'no data received for 3000 ms',
  );
  expect((await Promise.all([text(downloadSnapshot(slow, OPTIONS)), failure]))[0]).toBe('all');
});

test('a download fails if the node stops responding', async () => {
  const node = await serve((_request, response) => void response.write('a part'));
  const failure = { code: 'UNAVAILABLE', message: expect.stringContaining('no data received for 50 ms') };
  await expect(text(download(node, 50))).rejects.toMatchObject(failure);
});

test('a download waits for a reader that is slower than the timeout', { tags: ['long'] }, async () => {
  const body = Buffer.alloc(8 << 20);
  const node = await serve((_request, response) => void response.end(body));
  let bytes = 0;
  for await (const piece of download(node, 1_000)) {
    if (bytes === 0) await pause(1_500);
    bytes += piece.length;
  }
  expect(bytes).toBe(body.length);
});
