import { parseQueueKey } from './queue-records.ts';
import type { Bytes } from './records.ts';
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
     * The lease to attach the key to, or `keep` to leave its current lease. If omitted, the key is detached from any
     * lease, as in etcd.
     */
    lease: 'lease',
    /**
     * If set, the put appends its revision to the key as 16 digits, like a sequential node in ZooKeeper. The resulting
     * key is always new, so such a put must not have conditions.
     */
    sequential: 'sequential',
    /**
     * Makes the key expire after this time (expiry.ts), or `keep` to leave its deadline. If omitted, it does not
     * expire.
     */
    ttlMs: 'keyTtlMsOrKeep',
  },
  response: { previous: 'record' },
  check: ({ key, lease, ttlMs }) => {
    if (lease === undefined) return null;
    if (ttlMs !== undefined && !(lease === 'keep' && ttlMs === 'keep'))
      return 'a key can have a lease or a time to live, but not both';
    return triggersQueueWork(key)
      ? 'a put cannot attach a lease to a running/, delayed/ or woken/ key of a queue'
      : null;
  },
  touches: ({ key, sequential }) => [{ does: 'write', key, isPrefix: sequential }],
});

/** Whether the key's expiry moves a job or wakes workers. Attaching such keys to a lease would bypass `MAX_CLAIMS`. */
function triggersQueueWork(key: Bytes): boolean {
  if (key[0] !== '~'.charCodeAt(0)) return false;
  const folder = parseQueueKey(Reflect.apply(String.fromCharCode, null, key))?.folder;
  return folder === 'running' || folder === 'delayed' || folder === 'woken';
}
