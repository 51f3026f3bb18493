import { expect, test } from 'vitest';
import type { ClientCaller } from '../../../../src/kv/contract/caller.ts';
import { INTERVAL_MS, RECORDED_MAX, RefusalLimit } from '../../../../src/server/audit/refusal-limit.ts';
import type { AuditRecord } from '../../../../src/server/contract/audit.ts';
import { ManualClock } from '../../transport/manual-clock.ts';

function refusal(caller: ClientCaller, operation = 'put'): AuditRecord {
  return { audit: 'refused', caller, operation, outcome: 'not-applied', code: 'PERMISSION_DENIED' };
}

test('repeated refusals of one caller produce a few audit records and one summary', () => {
  const records: AuditRecord[] = [];
  const clock = new ManualClock();
  const limit = new RefusalLimit(clock, (record) => records.push(record));
  for (let count = 0; count < 1_000; count += 1) limit.take(refusal('cert:app'));
  limit.take(refusal('cert:other'));
  expect(records).toHaveLength(RECORDED_MAX + 1);
  clock.advance(INTERVAL_MS);
  expect(records.slice(RECORDED_MAX + 1)).toEqual([{ ...refusal('cert:app'), count: 1_000 - RECORDED_MAX }]);
  expect(clock.pending).toBe(0);
  limit.take(refusal('cert:app', 'delete'));
  expect(records.at(-1)).toEqual(refusal('cert:app', 'delete'));
});

test('refusals of ten thousand callers produce a limited number of audit records', () => {
  const records: AuditRecord[] = [];
  const limit = new RefusalLimit(new ManualClock(), (record) => records.push(record));
  for (let count = 0; count < 10_000; count += 1) limit.take(refusal(`address:${count}`));
  expect(records).toHaveLength(1_000 + RECORDED_MAX);
  limit.end();
  expect(records.at(-1)).toEqual({ ...refusal('cert:app'), caller: '*', count: 9_000 - RECORDED_MAX });
});

test('a caller with a certificate cannot hide its refusals among thousands of addresses', () => {
  const records: AuditRecord[] = [];
  const limit = new RefusalLimit(new ManualClock(), (record) => records.push(record));
  for (let count = 0; count < 2_000; count += 1) limit.take(refusal(`address:${count}`));
  limit.take(refusal('cert:app'));
  expect(records.at(-1)).toEqual(refusal('cert:app'));
});
