/**
 * @module-tag long
 * @module-tag namespaces
 */
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

import { RunningCommand } from '../process/cli/cli-process.ts';

const EXAMPLE = fileURLToPath(new URL('../../examples/virtual-ip/main.ts', import.meta.url));

test('a virtual IP follows the leader, which switches off a predecessor that may still have it', async () => {
  await using example = new RunningCommand([], {}, EXAMPLE);
  const { code, out } = await example.ended;
  expect(out).toMatch(
    /\n(h\d) has \S+ and freezes.*\n(?:.*\n)*? .* switches \1 off\n(?:.*\n)*? .* responds at/u,
  );
  expect(out).toContain('4 failovers; the address was on two hosts 0 times');
  expect(code).toBe(0);
});

test('in 20 partitions and pauses of a holder whose command ignores SIGTERM, neither the commands nor the addresses overlap', {
  timeout: 300_000,
}, async () => {
  // Two networks take half of the time, since they mostly wait.
  const faults = Array.from({ length: 5 }, () => 'cut,pause').join();
  const args = ['--no-power-switch', '--ignore-sigterm', '--faults', faults];
  await using one = new RunningCommand(args, {}, EXAMPLE);
  await using other = new RunningCommand(args, {}, EXAMPLE);
  for (const { code, out } of await Promise.all([one.ended, other.ended])) {
    expect(out).toContain(
      '10 failovers; the address was on two hosts 0 times\ntwo commands ran at once 0 times',
    );
    expect(code).toBe(0);
  }
});
