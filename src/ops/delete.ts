import { defineWrite } from './spec.ts';

/** Deletes a key, or all keys of a range in one revision. */
export const remove = defineWrite({
  tag: 2,
  since: 3,
  priority: 'normal',
  request: {
    target: 'target',
    /**
     * Allowed only if `target` is a single key. A range delete with conditions is rejected before it enters
     * the log.
     */
    conditions: 'conditions',
    returnPrevious: 'returnPrevious',
  },
  response: { deleted: 'count', previous: 'records' },
  touches: ({ target }) => [{ does: 'delete', key: target.start, end: target.end }],
});
