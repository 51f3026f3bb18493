import { expect, test } from 'vitest';

import type { ClientPrincipal } from '../../../../../src/kv/contract/principal.ts';
import {
  MAX_RECORDED_REJECTIONS,
  RATE_LIMIT_WINDOW_MS,
  RejectionRateLimiter,
} from '../../../../../src/server/access/audit/rejection-rate-limiter.ts';
import type { AuditRecord } from '../../../../../src/server/host/audit.ts';
import { ManualClock } from '../../../transport/manual-clock.ts';

function rejection(principal: ClientPrincipal, operation = 'put'): AuditRecord {
  return { audit: 'rejected', principal, operation, outcome: 'not-applied', code: 'PERMISSION_DENIED' };
}

test('repeated rejections of one principal produce a few audit records and one summary', () => {
  const records: AuditRecord[] = [];
  const clock = new ManualClock();
  const limit = new RejectionRateLimiter(clock, (record) => records.push(record));
  for (let count = 0; count < 1_000; count += 1) limit.add(rejection('user:app'));
  limit.add(rejection('user:other'));
  expect(records).toHaveLength(MAX_RECORDED_REJECTIONS + 1);
  clock.advance(RATE_LIMIT_WINDOW_MS);
  expect(records.slice(MAX_RECORDED_REJECTIONS + 1)).toEqual([
    { ...rejection('user:app'), count: 1_000 - MAX_RECORDED_REJECTIONS },
  ]);
  expect(clock.pending).toBe(0);
  limit.add(rejection('user:app', 'delete'));
  expect(records.at(-1)).toEqual(rejection('user:app', 'delete'));
});

test('rejections of ten thousand principals produce a limited number of audit records', () => {
  const records: AuditRecord[] = [];
  const limit = new RejectionRateLimiter(new ManualClock(), (record) => records.push(record));
  for (let count = 0; count < 10_000; count += 1) limit.add(rejection(`address:${count}`));
  expect(records).toHaveLength(1_000 + MAX_RECORDED_REJECTIONS);
  limit.endInterval();
  expect(records.at(-1)).toEqual({
    ...rejection('user:app'),
    principal: '*',
    count: 9_000 - MAX_RECORDED_REJECTIONS,
  });
});

test('a principal with a certificate cannot hide its rejections among thousands of addresses', () => {
  const records: AuditRecord[] = [];
  const limit = new RejectionRateLimiter(new ManualClock(), (record) => records.push(record));
  for (let count = 0; count < 2_000; count += 1) limit.add(rejection(`address:${count}`));
  limit.add(rejection('user:app'));
  expect(records.at(-1)).toEqual(rejection('user:app'));
});
