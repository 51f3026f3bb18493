import { defineWrite } from './spec.ts';

/**
 * Adds to a counter. A missing key counts as 0 and is created, even if `by` is 0. Only then does `ttlMs`
 * apply: an existing key keeps its lease or deadline.
 */
export const increment = defineWrite({
  tag: 3,
  since: 3,
  priority: 'sheddable',
  request: { key: 'key', by: 'int64', ttlMs: 'keyTtlMs' },
  /** `remainingMs` is missing if the key does not expire. */
  response: { value: 'int64', remainingMs: 'optionalCount' },
  // The response has the sum, so an increment also reads its key.
  touches: ({ key }) => [
    { does: 'write', key, keepsSize: true },
    { does: 'read', key },
  ],
});
