/**
 * Checks that slow disks cause no leader change when another leader would not help. Exits with 1 if the term
 * changes.
 *
 *   node scripts/bench/slow-disks.mjs --delay-ms 200   # every fsync of every node is delayed
 *   node scripts/bench/slow-disks.mjs                  # random short stalls
 */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { setFsyncDelay } from './contenders/delay-fsync.mjs';
import { contenderNamed } from './contenders/list.mjs';
import { startQuorate } from './contenders/quorate.mjs';
import { generate } from './generator.mjs';

const PER_SECOND = 5;
const TIMEOUT_MS = 30_000;

const { values: flags } = parseArgs({
  options: { 'delay-ms': { type: 'string' }, minutes: { type: 'string', default: '10' } },
});

const cluster = await startQuorate({ canDelayFsync: true });
try {
  const targets = cluster.servers.map((server) => cluster.addressOf(server));
  const order = { perSecond: PER_SECOND, timeoutMs: TIMEOUT_MS, tellAcks: true };
  const writer = await generate(contenderNamed('quorate'), 'quorate', targets, order);
  await writer.firstAck(0, TIMEOUT_MS);
  const termBefore = await cluster.term();
  const untilMs = performance.now() + Number(flags.minutes) * 60_000;
  await Promise.all(cluster.servers.map((server) => slowDown(server, untilMs)));
  const { done, failed, p50Ms, p99Ms } = (await writer.end()).result;
  const elections = (await cluster.term()) - termBefore;
  for (const line of cluster.warnings()) process.stderr.write(`${line}\n`);
  process.stdout.write(`${JSON.stringify({ elections, done, failed, p50Ms, p99Ms })}\n`);
  if (elections > 0) process.exitCode = 1;
} finally {
  await cluster.stop();
}

/** @param {import('./contenders/list.mjs').Server} server @param {number} untilMs */
async function slowDown(server, untilMs) {
  if (flags['delay-ms'] !== undefined) {
    await setFsyncDelay(server, Number(flags['delay-ms']));
    await sleep(untilMs - performance.now());
    return;
  }
  while (performance.now() < untilMs) {
    await sleep(randomInt(1_000, 10_000));
    const stallMs = randomInt(100, 1_000);
    await setFsyncDelay(server, stallMs);
    await sleep(stallMs);
    await setFsyncDelay(server, 0);
  }
}
