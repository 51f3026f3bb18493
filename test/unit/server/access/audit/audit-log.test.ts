import { expect, test } from 'vitest';

import { openAuditLog } from '../../../../../src/server/access/audit/audit-log.ts';
import { MAX_RECORDED_REJECTIONS } from '../../../../../src/server/access/audit/rejection-rate-limiter.ts';
import type { AuditRecord } from '../../../../../src/server/host/audit.ts';
import { ManualClock } from '../../../transport/manual-clock.ts';

const REJECTED: AuditRecord = {
  audit: 'rejected',
  principal: 'user:app',
  operation: 'put',
  outcome: 'not-applied',
  code: 'PERMISSION_DENIED',
};
const WRITE: AuditRecord = { audit: 'write', principal: 'user:app', operation: 'put', outcome: 'applied' };

function unused(): void {
  expect.unreachable('records are logged at info');
}

test('without an audit file, the node log gets every write record and a limited number of rejections', async () => {
  const logged: object[] = [];
  const log = { error: unused, warn: unused, info: (data: object) => void logged.push(data), debug: unused };
  const clock = Object.assign(new ManualClock(), { endOfTurn: () => unused });
  const trail = await openAuditLog({ id: 'n1', auditFile: null }, { clock }, log);
  for (let count = 0; count < 100; count += 1) {
    trail.record(REJECTED);
    trail.record(WRITE);
  }
  expect(logged.filter((record) => record === WRITE)).toHaveLength(100);
  expect(logged.filter((record) => record === REJECTED)).toHaveLength(MAX_RECORDED_REJECTIONS);
  await trail.stop();
  expect(logged.at(-1)).toEqual({ ...REJECTED, count: 100 - MAX_RECORDED_REJECTIONS });
  expect(clock.pending).toBe(0);
});
