/** The rules of the two directory formats before 0.3.0. */
/* oxlint-disable require-yield -- later rules need steps */
import type { Rules } from '../contract/rules.ts';
import { LEVEL_0_3_RULES } from './level-0.3.ts';

/** A job wakes the idle worker with the newest lease, which claims all that it can. Jobs have no schedule. */
export const FORMAT_9_RULES: Rules = {
  ...LEVEL_0_3_RULES,
  parseJobState: (json) => ({
    ...LEVEL_0_3_RULES.parseJobState(json),
    schedule: undefined,
    occurrenceMs: undefined,
  }),
  *chooseWorkers(workers, count) {
    return workers.ids('idle', count, Math.max(0, workers.count('idle') - count)).toReversed();
  },
  *findShare() {
    return null;
  },
  wakesForRemainingJobs: false,
};

/** A transaction may examine any number of keys, and its byte limit is not checked within a range. */
export const FORMAT_8_RULES: Rules = { ...FORMAT_9_RULES, limitsExaminedKeys: false };
