/** The rules of feature level 0.4. Any gap in the time of day before a term's first entry is an outage. */
import { parseJobState, parseRunAtMs } from '../../ops/queue-records.ts';
import type { Rules } from '../contract/rules.ts';
import { chooseLongestIdle, findEqualShare } from '../queues/load-balancing.ts';

export const LEVEL_0_4_RULES: Rules = {
  limitsExaminedKeys: true,
  parseJobState,
  parseRunAtMs,
  chooseWorkers: chooseLongestIdle,
  findShare: findEqualShare,
  wakesForRemainingJobs: true,
  pausesQueues: true,
  recordsJobStarts: true,
  followsCollidingGrant: false,
  tracksClockLag: false,
};
