/**
 * Keys that expire. A put or increment with `ttlMs` gives its record a deadline (kv/tables/deadline-clocks.ts). Like a
 * lease, the record outlives its deadline until the leader commits a `keyExpire`. Until then it can be read
 * and written as usual.
 */
import { defineOp } from './spec.ts';

/** The longest TTL in milliseconds, about 34 years. With this limit every deadline is a safe integer. */
export const MAX_TTL_MS: number = 2 ** 40;

/**
 * Deletes records whose deadline has passed, in one revision and without regard to fences. If more than
 * `limit` are due, it takes those with the earliest deadlines, and among equal deadlines the smallest keys.
 * The request names no key, so it cannot delete a key that was put again after the leader proposed it.
 * Delayed jobs begin to wait for a worker in the same revision. An expensive key counts as several
 * (`expiryWeight` in queues.ts).
 */
export const keyExpire = defineOp({
  tag: 23,
  since: 3,
  priority: 'expiry',
  permission: 'leader',
  deletesUnnamedKeys: true,
  request: { limit: 'count' },
  response: { deleted: 'count' },
});
