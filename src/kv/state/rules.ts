/** The rules for each name that an entry can have. A change of behavior gets a new row, and edits none. */
import type { Rules, RulesName } from '../contract/rules.ts';
import { FORMAT_8_RULES, FORMAT_9_RULES } from '../earlier-rules/formats-8-and-9.ts';
import { LEVEL_0_3_RULES } from '../earlier-rules/level-0.3.ts';
import { LEVEL_0_4_RULES } from '../earlier-rules/level-0.4.ts';

export const NEWEST_RULES = '0.5' satisfies RulesName;

export const RULES: Readonly<Record<RulesName, Rules>> = {
  'format 8': FORMAT_8_RULES,
  'format 9': FORMAT_9_RULES,
  '0.3': LEVEL_0_3_RULES,
  '0.4': LEVEL_0_4_RULES,
  '0.5': { ...LEVEL_0_4_RULES, tracksClockLag: true },
};
