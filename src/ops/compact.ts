import { defineOp } from './spec.ts';

/**
 * Discards the history before `revision`, which becomes the oldest readable revision. Compaction creates no
 * revision. It fails if history was already compacted to `revision` or further, as in etcd. The highest
 * allowed value is the current revision plus one, which discards all history and leaves only the current
 * state readable.
 */
export const compact = defineOp({
  tag: 4,
  since: 3,
  priority: 'normal',
  permission: 'admin',
  request: { revision: 'revision' },
  /** `compactRevision` is the oldest revision that can be read. */
  response: { compactRevision: 'count' },
});
