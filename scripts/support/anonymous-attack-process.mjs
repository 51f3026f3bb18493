/**
 * Runs attacks without credentials against nodes with TLS: `node anonymous-attack-process.mjs PLAN`. The plan is JSON
 * (attack.mjs). The node refuses most of what they send, so an attack that fails begins again until its time is over.
 */
import os from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';

import { attackNamed } from './attack.mjs';
import { relayTo } from './tls-relay.mjs';

/** @typedef {import('./attack.mjs').Target} Target */

const AGAIN_MS = 10;

/** @type {{ names: string[], size: 'full' | 'small', eachMs: number, nodes: Target[], leader: string, localAddress: string }} */
const { names, size, eachMs, localAddress, ...plan } = JSON.parse(process.argv[2] ?? '');
os.setPriority(19);
// The attacks expect to be served, and so do not handle every error of a refused connection.
process.on('uncaughtException', () => {});
const nodes = await Promise.all(
  plan.nodes.map(async ({ id, client, peer }) => ({
    id,
    client: await relayTo(client, localAddress),
    peer: await relayTo(peer, localAddress),
  })),
).catch(fail);
const cluster = { nodes, endpoints: `quorate://${nodes.map(({ client }) => client).join(',')}` };
const leader = nodes.find(({ id }) => id === plan.leader) ?? fail(`no node ${plan.leader}`);
for (const name of names) {
  const attack = await attackNamed(name).catch(fail);
  const signal = AbortSignal.timeout(eachMs);
  const over = pause(eachMs);
  while (!signal.aborted) {
    const run = attack.run({ cluster, leader, size: attack[size] ?? attack.full, localAddress, signal });
    await Promise.race([run.catch(() => {}), over]);
    await pause(AGAIN_MS);
  }
}
process.exit(0);

/** @param {unknown} reason @returns {never} */
function fail(reason) {
  process.stderr.write(`${String(reason)}\n`);
  process.exit(1);
}
