/** @module-tag long */
import { expect, test } from 'vitest';

import { runSimCommand } from '../../simulator/command/command.ts';
import { fakeIo } from '../../unit/cli/fake-io.ts';

const LONG = { timeout: 900_000 };

async function sim(line: string) {
  const io = fakeIo();
  const code = await runSimCommand(line.split(' '), io);
  return { code, out: io.captured.out(), err: io.captured.err() };
}

test('a seed without violations exits with 0; the JSON has a line per seed and a total', {
  ...LONG,
}, async () => {
  const { code, out } = await sim('--seed 4 --minutes 0.1 --twice -o json');
  const lines = out
    .trimEnd()
    .split('\n')
    .map((line): unknown => JSON.parse(line));
  expect(lines).toMatchObject([
    { type: 'seed', seed: 4 },
    { type: 'summary', firstSeed: 4, seeds: 1, failed: 0 },
  ]);
  expect(code).toBe(0);
});

test('without faults, --trace prints the history on stderr, and the table has no faults', {
  ...LONG,
}, async () => {
  const { out, err } = await sim('--seed 4 --minutes 0.1 --nodes 3 --only none --trace');
  expect(err).toContain('all faults have ended');
  expect(out).toContain('1, starting at 4; all passed');
  expect(out).not.toContain('faults injected');
});
