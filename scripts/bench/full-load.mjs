/**
 * Checks that a leader under full load keeps its leadership, for any length of time:
 *
 *   npm run --silent build && node scripts/bench/full-load.mjs --minutes 60
 *
 * A thousand puts and gets are outstanding at all times. Prints one line per minute. Exits with 1 if a term
 * changed or a request failed, and then prints all warnings of the nodes.
 */
import { parseArgs } from 'node:util';

import { figure } from '../../test/support/trials/figures.mjs';
import { contenderNamed } from './contenders/list.mjs';
import { startQuorate } from './contenders/quorate.mjs';
import { generate } from './generator.mjs';
import { peakRssMib } from './processes.mjs';

const { values } = parseArgs({ options: { minutes: { type: 'string', default: '60' } } });
const minutes = Number(values.minutes);
if (!Number.isInteger(minutes) || minutes < 1) throw new Error('--minutes is a whole number from 1 on');

/** Half puts and half gets, so that both lanes of the loop are full. */
const LOAD = /** @type {const} */ ({
  operation: 'get',
  putShare: 0.5,
  outstanding: 1_000,
  measureMs: 60_000,
});

const cluster = await startQuorate();
try {
  process.exitCode = (await run()) ? 0 : 1;
} finally {
  await cluster.stop();
}

async function run() {
  const firstTerm = await cluster.term();
  let done = 0;
  let failed = 0;
  let worstMs = 0;
  for (let minute = 1; minute <= minutes; minute += 1) {
    const leader = await cluster.leader();
    const generator = await generate(contenderNamed('quorate'), 'quorate', [cluster.addressOf(leader)], LOAD);
    const { result } = await generator.measured;
    done += result.done;
    failed += result.failed;
    worstMs = Math.max(worstMs, result.maxMs);
    const memory = peakRssMib(cluster.servers.map(({ pid }) => pid)).map(figure);
    const perSecond = figure(result.done / result.seconds);
    const waits = `p99 ${figure(result.p99Ms)} ms, max ${figure(result.maxMs)} ms`;
    const state = `term ${await cluster.term()}, peak RSS ${memory.join(' ')} MiB`;
    process.stdout.write(`minute ${minute}: ${perSecond} ops/s, ${waits}, ${failed} failed, ${state}\n`);
  }
  const terms = (await cluster.term()) - firstTerm;
  process.stdout.write(`${figure(done)} requests in ${minutes} min, slowest ${figure(worstMs)} ms: `);
  process.stdout.write(`${terms} terms began, ${failed} failed\n`);
  if (terms === 0 && failed === 0) return true;
  process.stdout.write(`${cluster.warnings().join('\n')}\n`);
  return false;
}
