import { expect, test } from 'vitest';

import { auditSessions } from '../../../simulator/audits/session-audit.ts';
import { runs } from '../../../support/runs.ts';

const INCREMENTS = 500;
const FIXED = 7;

const RUNS = [
  { nodes: 3, seed: FIXED },
  { nodes: 5, seed: FIXED },
  { nodes: 3, seed: 8 },
  { nodes: 5, seed: 8 },
];

for (const { nodes, seed } of RUNS.slice(0, runs(RUNS.length))) {
  test(`${INCREMENTS} increments on ${nodes} nodes count exactly once while 30 % of the responses are lost and leaders are killed, seed ${seed}`, async () => {
    const audit = await auditSessions({ seed, nodes, increments: INCREMENTS });
    expect(audit.counted).toBe(BigInt(INCREMENTS));
    // Each kind of fault must have occurred, because otherwise it was not tested.
    expect(Math.min(audit.lostResponses, audit.kills, audit.copies, audit.resolved)).toBeGreaterThan(0);
  });
}

test('an audit with the same seed has the same history', async () => {
  const options = { seed: FIXED, nodes: 3, increments: 300 };
  expect(await auditSessions(options)).toEqual(await auditSessions(options));
});

test('an audit fails if its faults affected no call, because such a run proves nothing', async () => {
  const calm = { seed: FIXED, nodes: 3, increments: 20, lostPercent: 0 };
  await expect(auditSessions(calm)).rejects.toThrow(
    'one of the faults never occurred, so this run proves nothing',
  );
});
