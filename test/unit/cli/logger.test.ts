import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';

import { createLogger } from '../../../src/server/host/json-logger.ts';

// Guarantees: ENV-27
test('a log that is not read keeps a limited number of lines, and later says how many it dropped', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const accepted = new Promise<Socket>((resolve) => {
    server.once('connection', resolve);
  });
  const stream = connect(Object(server.address()).port, '127.0.0.1');
  onTestFinished(() => void (stream.end(), server.close()));
  await once(stream, 'connect');
  const log = createLogger({ id: 'n1', logLevel: 'info' }, stream);
  const written = 400;
  for (let line = 0; line < written; line += 1) log.info({}, 'x'.repeat(64 * 1024));
  expect(stream.writableLength).toBeLessThan(5 * 1024 * 1024);

  let read = 0;
  for await (const line of createInterface(await accepted)) {
    const { dropped } = JSON.parse(line);
    if (dropped === undefined) read += 1;
    else return expect(read + dropped).toBe(written);
  }
  expect.unreachable('the log names the dropped lines');
});
