import { expect, test } from 'vitest';

import { rateLimitedWarnings } from '../../../src/client/requests/warnings.ts';
import { QuorateError } from '../../../src/wire/errors.ts';

test('a flood of warnings hides neither another error code nor the warnings of the next minute', () => {
  let now = 0;
  const emitted: string[] = [];
  const warn = rateLimitedWarnings({ now: () => now, warn: ({ message }) => void emitted.push(message) });
  for (let count = 0; count < 100; count += 1) warn(new Error('job'));
  warn(new QuorateError('LEASE_NOT_FOUND', 'lock'));
  now += 60_000;
  warn(new Error('later'));
  expect(emitted.slice(9)).toEqual(['job', expect.stringContaining('suppressed'), 'lock', 'later']);
});

test.each([
  new QuorateError('TIMEOUT', 'lock', { outcome: 'unknown', details: { hint: 'retry' } }),
  Object.assign(new Error('skipped'), { name: 'QuorateWarning', code: 'SCHEDULE_SKIPPED', detail: '  at' }),
])('the warning that announces the suppression keeps the fields of a $name', (warning) => {
  const emitted: Error[] = [];
  const warn = rateLimitedWarnings({ now: () => 0, warn: (each) => void emitted.push(each) });
  for (let count = 0; count < 12; count += 1) warn(warning);
  expect(emitted).toHaveLength(11);
  expect(Object.entries(emitted[10] ?? {})).toEqual(Object.entries(warning));
  expect(QuorateError.is(emitted[10])).toBe(QuorateError.is(warning));
  expect(emitted[10]?.message).toContain('suppressed');
  expect(warning.message).not.toContain('suppressed');
});
