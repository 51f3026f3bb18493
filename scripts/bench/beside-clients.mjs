/**
 * Measures which part of their rate clients keep during a backup, and while an empty node catches up. Needs a build.
 * Exits with 1 if they keep less than half.
 *
 *   node scripts/bench/beside-clients.mjs --mib 256 --in-flight 64 --call put
 */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';

import { Cluster } from '../../test/support/harness/cluster.mjs';
import { MAIN } from '../../test/support/harness/local-node.mjs';
import { waitFor } from '../../test/support/harness/wait-for.mjs';
import { figure } from '../../test/support/trials/figures.mjs';

const VALUES_PER_MIB = 64;
const WARM_UP_MS = 8_000;
const UNDISTURBED_MS = 3_000;
const PATIENCE_MS = 10 * 60_000;

const { values: flags } = parseArgs({
  options: {
    mib: { type: 'string', default: '256' },
    'in-flight': { type: 'string', default: '64' },
    call: { type: 'string', default: 'put' },
  },
});
const [mib, inFlight] = [Number(flags.mib), Number(flags['in-flight'])];
if (!(mib >= 1 && inFlight >= 1)) throw new Error('--mib and --in-flight are numbers from 1 on');
if (flags.call !== 'put' && flags.call !== 'get') throw new Error('--call is put or get');

const cluster = await Cluster.start({ name: 'beside' });
const load = { calls: 0, isOver: false };
try {
  const db = await cluster.connect({ timeoutMs: 60_000 });
  for (let part = 0; part < mib; part += 1) {
    const keys = Array.from({ length: VALUES_PER_MIB }, (_, at) => `large/${part}/${at}`);
    await Promise.all(keys.map((key) => db.put(key, randomBytes(2 ** 20 / VALUES_PER_MIB))));
  }
  const value = randomBytes(256);
  const clients = Array.from({ length: inFlight }, async (_, at) => {
    for (; !load.isOver; load.calls += 1)
      await (flags.call === 'put' ? db.put(`small/${at}`, value) : db.get(`small/${at}`));
  });
  await Promise.all([...clients, measure().finally(() => (load.isOver = true))]);
} finally {
  await cluster.dispose();
}

async function measure() {
  await sleep(WARM_UP_MS);
  await compare('backup', async () => {
    const file = path.join(cluster.backend.folder, 'backup');
    await promisify(execFile)(process.execPath, [
      MAIN,
      'snapshot',
      'save',
      file,
      '--endpoints',
      cluster.endpoints,
    ]);
  });
  await compare('catch-up', async () => {
    const [[follower], leader] = [await cluster.followers(), await cluster.leader()];
    if (follower === undefined) throw new Error('there is no follower');
    await cluster.wipe(follower);
    follower.launch();
    const isCurrent = async () => {
      const { commitIndex } = await leader.status();
      await sleep(200);
      return (await follower.status()).appliedIndex >= commitIndex || undefined;
    };
    await waitFor(`${follower.id} caught up`, isCurrent, PATIENCE_MS);
  });
}

/** @param {string} name @param {() => Promise<void>} work */
async function compare(name, work) {
  const before = await rateDuring(() => sleep(UNDISTURBED_MS));
  const { seconds, rate } = await rateDuring(work);
  const rates = `${figure(rate)} of ${figure(before.rate)} ${flags.call}s a second`;
  process.stdout.write(
    `${name}: ${figure(seconds)} s, ${rates} (${Math.round((100 * rate) / before.rate)} %)\n`,
  );
  if (rate < before.rate / 2) process.exitCode = 1;
}

/** @param {() => Promise<void>} work */
async function rateDuring(work) {
  const [begunAt, calls] = [performance.now(), load.calls];
  await work();
  const seconds = (performance.now() - begunAt) / 1_000;
  return { seconds, rate: (load.calls - calls) / seconds };
}
