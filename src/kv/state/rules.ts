/** The rules for each name that an entry can have. A change of behavior gets a new row, and edits none. */
import { parseJobState, parseRunAtMs } from '../../ops/queue-records.ts';
import type { Rules, RulesName } from '../contract/rules.ts';
import { FORMAT_8_RULES, FORMAT_9_RULES } from '../earlier-rules/formats-8-and-9.ts';
import { LEVEL_0_3_RULES } from '../earlier-rules/level-0.3.ts';
import { chooseLongestIdle, findEqualShare } from '../queues/load-balancing.ts';

export const NEWEST_RULES = '0.4' satisfies RulesName;

export const RULES: Readonly<Record<RulesName, Rules>> = {
  'format 8': FORMAT_8_RULES,
  'format 9': FORMAT_9_RULES,
  '0.3': LEVEL_0_3_RULES,
  '0.4': {
    limitsExaminedKeys: true,
    parseJobState,
    parseRunAtMs,
    chooseWorkers: chooseLongestIdle,
    findShare: findEqualShare,
    wakesForRemainingJobs: true,
    pausesQueues: true,
    recordsJobStarts: true,
    followsCollidingGrant: false,
  },
};
