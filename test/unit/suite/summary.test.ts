import { expect, test } from 'vitest';

import { missingReason } from '../../support/suite/capabilities.ts';
import { type Outcome, summarize } from '../../support/suite/summary.ts';

function outcome(state: Outcome['state'], more: Partial<Outcome> = {}): Outcome {
  return { file: 'a.test.ts', title: 'it works', state, tags: [], note: null, durationMs: 0, ...more };
}

const lacks = { docker: 'Start an engine.' };
const WITH_SKIPS = [
  outcome('passed'),
  outcome('skipped', { tags: ['linux', 'docker'] }),
  outcome('skipped', { tags: ['docker'] }),
  outcome('skipped', { file: 'b.test.ts', note: 'this engine cannot delay packets' }),
];

test('skipped tests are listed with the reason, and the run is green', () => {
  expect(summarize({ outcomes: WITH_SKIPS, lacks, strict: false })).toEqual({
    green: true,
    lines: [
      'skipped, no docker: Start an engine.',
      '    a.test.ts (2 tests)',
      'skipped, this engine cannot delay packets',
      '    b.test.ts (1 test)',
      '1 passed, 0 failed, 3 skipped',
    ],
  });
});

test('with --strict, each skipped test is a failure', () => {
  const { green, lines } = summarize({ outcomes: WITH_SKIPS, lacks, strict: true });
  expect([green, lines.at(-1)]).toEqual([false, '1 passed, 3 failed']);
});

test('a failed test is named, and so is one that did not run although nothing is missing', () => {
  const outcomes = [outcome('failed'), outcome('skipped', { title: 'its setup threw', tags: ['linux'] })];
  expect(summarize({ outcomes, lacks, strict: false })).toEqual({
    green: false,
    lines: ['FAILED a.test.ts: it works', 'FAILED a.test.ts: its setup threw', '0 passed, 2 failed'],
  });
});

test('a capability is missing if an executable is, or if its probe fails', async () => {
  const present = { program: process.execPath, packages: ['nodejs'] };
  const absent = { program: 'no-such-program', packages: ['its-package'] };
  expect(await missingReason({ offers: '', programs: [present] })).toBeNull();
  expect(await missingReason({ offers: '', programs: [present, absent] })).toMatch(
    /^Not found: no-such-program\. .*apt-get install its-package/u,
  );
  expect(await missingReason({ offers: '', probe: () => Promise.reject(new Error('EPERM')) })).toContain(
    'EPERM',
  );
});
