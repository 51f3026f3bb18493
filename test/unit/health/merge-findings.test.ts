import { expect, test } from 'vitest';

import { diagnose } from '../../../src/health/diagnose.ts';
import { NO_RESPONSE } from '../../../src/health/report.ts';
import { clusterOf, GONE } from '../cli/doctor-cases.ts';

const IDS = ['n1', 'n2', 'n3', 'n4', 'n5'];

test.each([
  [GONE, /^n3, n4, n5 are not reachable: .*\.3:7400, .*\.4:7400, .*\.5:7400 \(ECONNREFUSED\)/u],
  [NO_RESPONSE, /^n3 is not responding.*\. The same applies to n4, n5$/u],
])('three of five nodes that fail with "%s" are one finding', (error, what) => {
  const members = IDS.map((id) => ({ id, peer: `${id}:7401`, client: '', linked: id < 'n3' }));
  const survivor = { members, role: 'follower', leader: null };
  const report = clusterOf({ n1: survivor, n2: survivor, n3: error, n4: error, n5: error }, IDS);
  expect(diagnose(report).findings).toMatchObject([
    { cause: 'no-quorum' },
    { nodes: ['n3', 'n4', 'n5'], what: expect.stringMatching(what) },
  ]);
});

test('only findings with the same details are merged', () => {
  const failing = { snapshotFailure: 'EIO' };
  const report = clusterOf({ n1: failing, n2: { snapshotFailure: 'EROFS' }, n3: failing });
  expect(diagnose(report).findings).toMatchObject([
    { nodes: ['n1', 'n3'], what: expect.stringMatching(/healthy\. The same applies to n3:$/u) },
    { nodes: ['n2'] },
  ]);
});
