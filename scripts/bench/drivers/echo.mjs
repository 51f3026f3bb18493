import { once } from 'node:events';
import { WebSocket } from 'ws';

/**
 * One message per frame, with responses in order. Measures the cost of the socket alone. @type
 * {import('../load.mjs').OpenDriver}
 */
export async function open([target = '']) {
  const socket = new WebSocket(target, { perMessageDeflate: false });
  await once(socket, 'open');
  /** @type {((value: unknown) => void)[]} */
  const waiting = [];
  let answered = 0;
  socket.on('message', (data) => {
    waiting[answered]?.(data);
    answered += 1;
    if (answered < 4_096) return;
    waiting.splice(0, answered);
    answered = 0;
  });
  const echo = (/** @type {Uint8Array} */ payload) =>
    new Promise((resolve) => {
      waiting.push(resolve);
      socket.send(payload);
    });
  return {
    put: (_, value) => echo(value),
    get: (key) => echo(Buffer.from(key)),
    async close() {
      socket.close();
      await once(socket, 'close');
    },
  };
}
