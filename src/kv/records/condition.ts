import { unreachable } from '../contract/assert.ts';
import type { Condition, KvRecord } from '../contract/operation.ts';

/** Whether all conditions hold for the record `current`, which is null if the key is absent. */
export function allHold(conditions: readonly Condition[], current: KvRecord | null): boolean {
  return conditions.every((condition) => holds(condition, current));
}

/**
 * Whether one condition is true. `revision` and `version` conditions are false for a missing key, even if they compare
 * with 0.
 */
function holds(condition: Condition, current: KvRecord | null): boolean {
  switch (condition.type) {
    case 'absent':
      return current === null;
    case 'present':
      return current !== null;
    case 'revision':
      return current?.modRevision === condition.modRevision;
    case 'version':
      return current?.version === condition.version;
    default:
      return unreachable(condition);
  }
}
