/**
 * Measures when a dead holder's 10 s lease and a key with a 10 s TTL expire, while something keeps starting
 * grace periods.
 *
 *   node scripts/bench/expiry-delays.mjs [--checkout BUILT_CHECKOUT] transfers|reconnects
 *
 * - `transfers`: 2,000 connections to each node, and a leadership transfer every 4 s.
 * - `reconnects`: a user without permissions opens 32 connections, and then one per second with
 *   `isReconnecting`.
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { WebSocket } from 'ws';

import { Cluster } from '../../test/support/harness/cluster.mjs';
import { commandLineOf, THIS_CHECKOUT } from './checkout.mjs';

const require = createRequire(import.meta.url);
/** @type {typeof import('../../src/wire/messages/client-codec.ts')} */
const { encodeClientMessages } = require('../../dist/wire/messages/client-codec.js');
/** @type {typeof import('../../src/wire/versions.ts')} */
const { CLIENT_SUBPROTOCOL } = require('../../dist/wire/versions.js');

const TTL_MS = 10_000;
const GIVE_UP_MS = 180_000;
const PASSWORD = 'benchmark-password';

const { values: flags, positionals } = parseArgs({
  options: { checkout: { type: 'string', default: THIS_CHECKOUT } },
  allowPositionals: true,
});
const [scenario] = positionals;
if (scenario !== 'transfers' && scenario !== 'reconnects') throw new Error('use transfers or reconnects');
const isTransfers = scenario === 'transfers';
const main = commandLineOf(flags.checkout);
const cluster = await Cluster.start({ main });
try {
  if (!isTransfers) {
    const root = await quorate(['access', 'password', 'root', '--print'], PASSWORD);
    await quorate(['access', 'apply', '-'], root + root.replace('root', 'nobody'));
  }
  const login = isTransfers ? {} : { user: 'root', password: PASSWORD };
  const db = await cluster.connect({ ...login, timeoutMs: GIVE_UP_MS });
  for (let count = 0; count < (isTransfers ? 2_000 : 32); count += 1) await openConnections(false);
  const startedAt = performance.now();
  await db.put('lease', '', { lease: await db.leases.grant({ ttlMs: TTL_MS }) });
  await db.put('key', '', { ttlMs: TTL_MS });
  const state = { isDone: false };
  const expiries = Promise.all(
    ['lease', 'key'].map(async (key) => {
      for (; performance.now() - startedAt < GIVE_UP_MS; await sleep(200)) {
        const entry = await db.get(key);
        if (entry !== undefined) continue;
        return `${key} expired after ${Math.round(performance.now() - startedAt)} ms`;
      }
      return `${key} still exists after ${GIVE_UP_MS} ms`;
    }),
  ).finally(() => (state.isDone = true));
  while (!state.isDone) {
    // A transfer can time out on a busy host. The next one follows anyway.
    if (isTransfers) await Promise.allSettled([quorate(['transfer']), sleep(4_000)]);
    else await Promise.all([openConnections(true), sleep(1_000)]);
  }
  const term = isTransfers ? `; term ${(await (await cluster.leader()).status()).term}` : '';
  process.stdout.write(`${scenario}: ${(await expiries).join(', ')}${term}\n`);
} finally {
  await cluster.dispose();
}

/** @param {readonly string[]} args */
async function quorate(args, input = '') {
  const running = promisify(execFile)(process.execPath, [main, ...args, '--endpoints', cluster.endpoints]);
  running.child.stdin?.end(input);
  return (await running).stdout;
}

/** Opens one connection to each node. @param {boolean} isReconnecting */
async function openConnections(isReconnecting) {
  const hello = { minProtocol: 1, maxProtocol: 1, client: 'bench', clusterId: null, isReconnecting };
  const login = isTransfers ? {} : { auth: `nobody:${PASSWORD}` };
  for (const { client } of cluster.nodes) {
    const socket = new WebSocket(`ws://${client}`, CLIENT_SUBPROTOCOL, login);
    await once(socket, 'open');
    socket.on('error', () => {});
    socket.send(encodeClientMessages([{ type: 'hello', ...hello }]));
    setInterval(() => socket.send(encodeClientMessages([{ type: 'ping', nonce: 0 }])), 20_000).unref();
  }
}
