import { defineOp } from './spec.ts';

/**
 * Returns the cluster time of its own log entry, and changes nothing. Queues measure delays with it. It passes through
 * the log, because only a committed time is never taken back: at least as much real time lies between two such readings
 * as their difference says, less one millisecond of rounding.
 */
export const clusterTime = defineOp({
  tag: 25,
  since: 2,
  priority: 'normal',
  permission: 'writer',
  request: {},
  response: { timeMs: 'count' },
});
