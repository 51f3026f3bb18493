import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';

import { MAX_TIMER_MS } from '../../../src/base/clock.ts';
import { FREE_PORT } from '../../../src/server/config/bound-ports.ts';
import { TcpProxy } from '../../../src/testing/in-process/tcp-proxy.ts';
import { parseEndpoint } from '../../../src/wire/names/endpoints.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

const MIB = 2 ** 20;

/** Starts a proxy in front of a server that echoes, and records what it receives. */
async function startProxy() {
  const seen = { connections: 0, text: '' };
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    seen.connections += 1;
    socket.on('data', (bytes) => (seen.text += bytes.length < 100 ? String(bytes) : ''));
    socket.on('error', () => {}).pipe(socket);
  });
  await once(server.listen(FREE_PORT), 'listening');
  const proxy = new TcpProxy();
  await proxy.open(FREE_PORT);
  proxy.forwardTo(() => ({ host: FREE_PORT.host, port: Object(server.address()).port }));
  onTestFinished(() => proxy.close().then(() => void server.close()));
  const dial = (): Socket => connect(parseEndpoint(proxy.address)).on('error', () => {});
  return { proxy, seen, dial };
}

async function echo(socket: Socket, text: string): Promise<string> {
  socket.write(text);
  return String(await once(socket, 'data'));
}

test('delayed bytes arrive in order and before the end of the stream, also when the delay changes', async () => {
  const { proxy, dial } = await startProxy();
  const sent = randomBytes(10 * MIB);
  proxy.delayMs = 20;
  const socket = dial().end(sent);
  const chunks: Buffer[] = [];
  for await (const chunk of socket) proxy.delayMs = chunks.push(chunk) % 5;
  expect(Buffer.concat(chunks).equals(sent)).toBe(true);
});

test('a round trip takes at least twice the delay', async () => {
  const { proxy, dial } = await startProxy();
  proxy.delayMs = 25;
  const startedAt = performance.now();
  await echo(dial(), 'a');
  expect(performance.now() - startedAt).toBeGreaterThanOrEqual(50);
});

test('a delay holds back a sender instead of buffering, and heal releases what is in flight', async () => {
  const { proxy, dial } = await startProxy();
  const socket = dial();
  await echo(socket, 'a');
  proxy.delayMs = MAX_TIMER_MS;
  const block = Buffer.alloc(MIB);
  let sentBytes = 0;
  const drains = (): Promise<unknown> =>
    once(socket, 'drain', { signal: AbortSignal.timeout(200) }).catch(() => false);
  do sentBytes += block.length;
  while (sentBytes < 128 * MIB && (socket.write(block) || (await drains())));
  // The kernel's buffers hold several MiB too.
  expect(sentBytes).toBeLessThan(64 * MIB);

  proxy.heal();
  expect(Buffer.concat(await socket.end().toArray())).toHaveLength(sentBytes);
});

test('with dropped responses, requests arrive, and heal closes only the connections that lost bytes', async () => {
  const { proxy, seen, dial } = await startProxy();
  const busy = dial();
  const idle = dial();
  await Promise.all([echo(busy, '.'), echo(idle, '.')]);
  proxy.drop('responses');
  for (const text of ['first', 'second']) {
    busy.write(text);
    await waitFor('the request arrives', () => seen.text.endsWith(text) || undefined);
  }
  proxy.heal();
  expect(await busy.toArray()).toEqual([]);
  expect(await echo(idle, 'still open')).toBe('still open');
});

test('a new connection does not reach the target while requests are dropped, and is released when it ends', async () => {
  const { proxy, seen, dial } = await startProxy();
  proxy.drop('requests', 'responses');
  expect(await dial().end('lost').toArray()).toEqual([]);
  proxy.heal();
  expect(await echo(dial(), 'passed')).toBe('passed');
  expect(seen).toEqual({ connections: 1, text: 'passed' });
});
