import { describe, expect, test, vi } from 'vitest';

import { runSimCommand } from '../../simulator/command/command.ts';
import { formatViolation, replayCommand } from '../../simulator/command/violation-report.ts';
import { FAULT_KINDS, generatePlan, minimize, runPlan } from '../../simulator/index.ts';
import { fakeIo } from '../cli/fake-io.ts';

async function sim(line: string) {
  const io = fakeIo();
  const code = await runSimCommand(line.split(' '), io);
  return { code, out: io.captured.out(), err: io.captured.err() };
}

vi.mock(import('../../simulator/index.ts'), { spy: true });

describe('invalid arguments are a usage error that contains the valid ones', () => {
  test.each([
    ['--faults crash,slow-disks', 'unknown fault "slow-disks"', 'slow-disk, '],
    ['--nodes 4', 'it must be 1, 3 or 5', 'npm run sim -- --help'],
    ['--minutes 0', 'from 6s to 1d', 'npm run sim -- --help'],
    ['--until 10', 'it must be a duration (ms, s, m, h, d) from 1ms', 'npm run sim -- --help'],
    ['--only 3', '--only requires exactly one seed', 'pass --seed'],
    ['--seed 1 --seeds 2 --only 3', '--only requires exactly one seed', 'omit --seeds'],
    ['--seed 1 --only 3;4', 'it must be a list of numbers like 3,7,9, or none', 'npm run sim -- --help'],
    ['--seed 1 --minutes 0.2 --only 999', 'seed 1 has no fault 999', 'numbered from 0 to'],
    [
      '--seed 7 --minutes 0.2 --extras never --only 999',
      'seed 7 has no fault 999',
      'this seed injects no faults',
    ],
  ])('npm run sim -- %s', async (line, sentence, hint) => {
    const { code, out, err } = await sim(line);
    expect(err).toContain(sentence);
    expect(err).toContain(hint);
    expect({ code, out }).toEqual({ code: 2, out: '' });
  });

  test('an option that npm has kept because -- was missing is rejected', async () => {
    const io = fakeIo({ env: { npm_config_fail_fast: 'true' } });
    expect(await runSimCommand(['--seed', '1', '--minutes', '0.1', '--only', 'none'], io)).toBe(2);
    expect(io.captured.err()).toMatch(/--fail-fast.*put -- before the options/su);
  });

  test('the error for an unknown fault lists all known faults', async () => {
    const { err } = await sim('--faults nothing');
    for (const kind of FAULT_KINDS) expect(err).toContain(kind.replaceAll(' ', '-'));
  });
});

test('--help shows how to pass options through npm', async () => {
  expect(await sim('--help')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^Usage: npm run sim -- \[options\]/u),
  });
});

function stoppedAndBroken(): Promise<never> {
  process.emit('SIGTERM');
  return Promise.reject(new Error('two leaders'));
}

test('a violated invariant determines the exit code, also if the simulation is interrupted', async () => {
  vi.mocked(runPlan).mockImplementationOnce(stoppedAndBroken).mockImplementationOnce(stoppedAndBroken);
  vi.mocked(minimize).mockResolvedValueOnce({ indexes: [], runs: 1 });
  const { code, out } = await sim('--seed 7 --seeds 2 --minutes 0.2');
  expect(out).toContain('seed 7 failed: two leaders');
  expect(code).toBe(1);
});

test('the replay command for a violation contains the seed, the original flags and the faults that are needed', () => {
  const flags = { minutes: 0.5, nodes: 5, faults: ['slow disk', 'crash'] };
  expect(replayCommand(7, [2, 0], flags)).toBe(
    'npm run sim -- --seed 7 --minutes 0.5 --nodes 5 --faults slow-disk,crash --only 2,0',
  );
  expect(replayCommand(7, [], {})).toBe('npm run sim -- --seed 7 --only none');
});

test('a violation is printed with its invariant, a table of its faults, its history, and the command that repeats it', () => {
  const plan = { ...generatePlan(1, { size: 3 }), faults: [] };
  const fault = { atMs: 1_500, forMs: 20, spec: { kind: 'sleep', target: 1 } } as const;
  const violation = {
    seed: 1,
    invariant: 'election safety',
    message: 'election safety is broken by n2 at 1.0 ms: two leaders',
    plan: {
      ...plan,
      faults: [fault, fault, { ...fault, spec: { kind: 'sleep', target: 'leader' } } as const],
    },
    faultIndexes: [0, 2],
    runs: 4,
    replay: 'npm run sim -- --seed 1 --only 0,2',
    trace: ['[      1.0] n2 leads'],
  };
  expect(formatViolation(violation)).toBe(`seed 1 failed: election safety
  election safety is broken by n2 at 1.0 ms: two leaders

minimized to 2 of 3 faults (3 nodes; found in 4 runs)
  #  FROM     FOR      FAULT  TARGET  DETAILS
  0  1.500 s  0.020 s  sleep  n2
  2  1.500 s  0.020 s  sleep  leader

last events of the run
  [      1.0] n2 leads

replay: npm run sim -- --seed 1 --only 0,2

`);
});
