/**
 * Sends generated requests to Quorate and to etcd, and compares the responses:
 * `node scripts/campaigns/etcd-fuzz.ts --calls 1000000`
 *
 *   --calls N   default 100,000
 *   --seed S    random and printed by default
 *
 * Prints the number of calls. Exits with 1 and prints the requests if responses differ, or if a call gets no
 * response. Both servers sync each write, so `TMPDIR=/dev/shm` makes the run faster.
 */
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

const { values } = parseArgs({
  options: {
    calls: { type: 'string', default: '100000' },
    seed: { type: 'string', default: String(randomInt(2 ** 31)) },
  },
});
if (![values.calls, values.seed].every((text) => /^\d+$/u.test(text))) {
  throw new Error('--calls and --seed must be whole numbers');
}

const { status } = spawnSync(
  process.execPath,
  ['node_modules/vitest/vitest.mjs', 'run', '--project', 'etcd', 'test/etcd/fuzz.test.ts'],
  {
    cwd: fileURLToPath(new URL('../..', import.meta.url)),
    env: { ...process.env, FUZZ_CALLS: values.calls, FUZZ_SEED: values.seed },
    stdio: 'inherit',
  },
);
process.exitCode = status ?? 1;
