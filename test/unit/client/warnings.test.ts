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
