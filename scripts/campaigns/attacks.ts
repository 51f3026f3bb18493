/**
 * Runs the attacks of test/faults/attacks/kinds/ at full size against a cluster with default settings:
 * `node scripts/campaigns/attacks.ts [ATTACK…]`
 *
 *   ATTACK        only this attack, such as mutated-messages; default: all attacks
 *   --seconds S   attacks with random input run for this time
 *   --anonymous   against nodes with TLS, without a certificate or token
 *
 * Prints one JSON line per attack. Exits with 1 if a node crashed or used too much memory, or if the attack
 * missed a goal for elections, event loop delay or the throughput of other clients. With `--ignore-misses`,
 * missed goals are printed but do not affect the exit code: they depend on the machine, and
 * docs/reference/limits.md lists known ones.
 */
import { parseArgs } from 'node:util';

import {
  attackNamed,
  attackNames,
  missesOf,
  runAnonymously,
  runAttack,
  violationsOf,
} from '../../test/faults/attacks/attack.ts';
import { numberOf } from '../../test/support/number-of.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: 'string' },
    anonymous: { type: 'boolean', default: false },
    'ignore-misses': { type: 'boolean', default: false },
  },
});
const change = values.seconds === undefined ? {} : { forMs: 1_000 * numberOf('--seconds', values.seconds) };
for (const name of positionals.length > 0 ? positionals : await attackNames()) {
  const outcome = await (values.anonymous ? runAnonymously([name], 'full') : runAttack(name, 'full', change));
  const faults = violationsOf(outcome);
  const misses = missesOf(outcome, values.anonymous ? {} : await attackNamed(name));
  if (faults.length > 0 || (misses.length > 0 && !values['ignore-misses'])) process.exitCode = 1;
  process.stdout.write(`${JSON.stringify({ attack: name, ...outcome, faults, misses })}\n`);
}
