import { expect, test, vi } from 'vitest';

import { responseTimeoutError } from '../../../src/admin/failures.ts';
import { withIndirectStatuses } from '../../../src/cli/cluster/fetch-status.ts';
import { diagnose } from '../../../src/health/diagnose.ts';
import { NO_RESPONSE } from '../../../src/health/report.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { clusterOf } from './doctor-cases.ts';

const call = vi.hoisted(() => vi.fn<(name: string, params: { node: string }) => unknown>());
vi.mock('../../../src/cli/cluster/node-client.ts', () => ({ nodeClient: () => ({ call }) }));

test.each([
  ['times out', 'node-unresponsive', responseTimeoutError('n1', 'unknown')],
  ['loses its connection', 'node-unresponsive', new QuorateError('UNAVAILABLE', 'no report from "n3"')],
  ['is rejected', 'node-unreachable', new QuorateError('OVERLOADED', 'try again later')],
  ['succeeds', 'node-unreachable', null],
])('if the request relayed to a silent endpoint %s, the finding is %s', async (_, cause, error) => {
  call.mockImplementation((_name, { node }) => {
    if (node === 'n3' && error !== null) throw error;
    return clusterOf().nodes.find(({ id }) => id === node)?.status;
  });
  const connection = { endpoints: '10.0.0.1:7400,10.0.0.3:7400' };
  const report = await withIndirectStatuses(connection, clusterOf({ n3: NO_RESPONSE }), 100);
  expect(diagnose(report).failedChecks).toMatchObject([{ cause, nodes: ['n3'] }]);
});
