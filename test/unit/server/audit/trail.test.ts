import { expect, test } from 'vitest';
import { RECORDED_MAX } from '../../../../src/server/audit/refusal-limit.ts';
import { openAuditTrail } from '../../../../src/server/audit/trail.ts';
import type { AuditRecord } from '../../../../src/server/contract/audit.ts';
import { ManualClock } from '../../transport/manual-clock.ts';

const REFUSED: AuditRecord = {
  audit: 'refused',
  caller: 'cert:app',
  operation: 'put',
  outcome: 'not-applied',
  code: 'PERMISSION_DENIED',
};
const WRITE: AuditRecord = { audit: 'write', caller: 'cert:app', operation: 'put', outcome: 'applied' };

function unused(): void {
  expect.unreachable('records are logged at info');
}

test('without an audit file, the node log gets every write record and a limited number of refusals', async () => {
  const logged: object[] = [];
  const log = { error: unused, warn: unused, info: (data: object) => void logged.push(data), debug: unused };
  const clock = Object.assign(new ManualClock(), { endOfTurn: () => unused });
  const trail = await openAuditTrail({ id: 'n1' }, { clock }, log);
  for (let count = 0; count < 100; count += 1) {
    trail.record(REFUSED);
    trail.record(WRITE);
  }
  expect(logged.filter((record) => record === WRITE)).toHaveLength(100);
  expect(logged.filter((record) => record === REFUSED)).toHaveLength(RECORDED_MAX);
  await trail.stop();
  expect(logged.at(-1)).toEqual({ ...REFUSED, count: 100 - RECORDED_MAX });
  expect(clock.pending).toBe(0);
});
