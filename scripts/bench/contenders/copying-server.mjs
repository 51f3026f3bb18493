/**
 * The minimum that a replicated put needs: node copying-server.mjs DIRECTORY [FOLLOWER …]. Writes each
 * message to its own disk with a sync, sends it to its followers, and answers when it and one follower have
 * stored it. It has no elections, state or limits.
 */
import { Level } from 'level';
import { WebSocketServer } from 'ws';

import { open } from '../drivers/echo.mjs';

const [, , dir = '', ...addresses] = process.argv;
const level = new Level(dir, { valueEncoding: 'view' });
await level.open();
const followers = await Promise.all(addresses.map((address) => open([address])));
let written = 0;

const server = new WebSocketServer({ host: '127.0.0.1', port: 0, perMessageDeflate: false });
server.on('connection', (socket) => {
  // An error becomes an unhandled rejection and ends the process.
  socket.on('message', (/** @type {Buffer} */ data) => void copied(data).then(() => socket.send('')));
});
server.on('listening', () => {
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  process.stdout.write(`ws://127.0.0.1:${address.port}\n`);
});

/** @param {Buffer} data */
async function copied(data) {
  written += 1;
  const copies = followers.map((follower) => follower.put('', data, 0));
  await level.put(String(written).padStart(16, '0'), data, { sync: true });
  if (copies.length > 0) await Promise.any(copies);
}
