import { defineWrite } from './spec.ts';

/** Writes a value. Every successful put creates a revision, even if the value is unchanged, as in etcd. */
export const put = defineWrite({
  tag: 1,
  since: 3,
  priority: 'sheddable',
  request: {
    key: 'key',
    /** The new value, or `keep` to leave the current value unchanged. With `keep` the key must exist. */
    value: 'valueOrKeep',
    conditions: 'conditions',
    returnPrevious: 'returnPrevious',
    /**
     * The lease to attach the key to, or `keep` to leave its current lease. If omitted, the key is detached
     * from any lease, as in etcd.
     */
    lease: 'lease',
    /**
     * If set, the put appends its revision to the key as 16 digits, like a sequential node in ZooKeeper. The
     * resulting key is always new, so such a put must not have conditions.
     */
    sequential: 'sequential',
    /**
     * Makes the key expire after this time (expiry.ts), or `keep` to leave its deadline. If omitted, it does
     * not expire.
     */
    ttlMs: 'keyTtlMsOrKeep',
  },
  response: { previous: 'record' },
  touches: ({ key, sequential }) => [{ does: 'write', key, isPrefix: sequential }],
});
