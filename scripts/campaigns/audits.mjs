/**
 * Runs the full session audit (src/sim/audits): increments in the simulator while responses are lost and leaders crash.
 * Each increment must take effect exactly once, and none may have an unknown result. `node scripts/campaigns/audits.mjs`
 *
 *   --increments N   default 10,000
 *   --nodes N,N      cluster sizes; default 3,5
 *   --seeds N        for each size; default 1
 *   --seed N         the first seed; random by default
 *   --mutant NAME       uses a build with this mutant of test/sim/mutants. The audit should then fail
 *
 * Prints one JSON line per run to standard output. Exits with 1 if a run failed.
 */
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';

import { editsOf } from '../../test/sim/mutants/mutant.mjs';
import { mutantNamed } from '../../test/sim/mutants/mutants.mjs';
import { Build } from '../../test/support/mutation/build.mjs';
import { numberOf } from '../../test/support/number-of.mjs';

const { values } = parseArgs({
  options: {
    increments: { type: 'string', default: '10000' },
    nodes: { type: 'string', default: '3,5' },
    seeds: { type: 'string', default: '1' },
    seed: { type: 'string', default: String(randomInt(1_000_000_000)) },
    mutant: { type: 'string' },
  },
});

const edits = values.mutant === undefined ? [] : editsOf(mutantNamed(values.mutant));
const baseline = await Build.baseline();
const build = await Build.edited(edits, baseline.entry);
await baseline.dispose();
try {
  /** @type {typeof import('../../src/sim/index.ts')} */
  const { auditSessions } = await import(build.entry);
  for (const nodes of values.nodes.split(',').map(Number)) {
    for (let turn = 0; turn < numberOf('--seeds', values.seeds); turn += 1) {
      await audit(auditSessions, {
        seed: numberOf('--seed', values.seed) + turn,
        nodes,
        increments: numberOf('--increments', values.increments),
      });
    }
  }
} finally {
  await build.dispose();
}

/**
 * @param {typeof import('../../src/sim/index.ts').auditSessions} auditSessions
 * @param {import('../../src/sim/index.ts').SessionAuditOptions} options
 */
async function audit(auditSessions, options) {
  const before = process.cpuUsage();
  const outcome = await auditSessions(options).catch((/** @type {Error} */ error) => ({
    broken: error.message,
  }));
  if ('broken' in outcome) process.exitCode = 1;
  const cpuMs = Math.round(process.cpuUsage(before).user / 1_000);
  const line = JSON.stringify({ ...options, ...outcome, cpuMs }, (_key, value) =>
    typeof value === 'bigint' ? Number(value) : value,
  );
  process.stdout.write(`${line}\n`);
}
