import type { Condition } from '../../kv/contract/operation-and-query-types.ts';

/**
 * Converts the options of a conditional write to its conditions. As in etcd, a revision or version of 0 means
 * that the key is absent. The state machine fails a comparison with 0, and must keep doing so for logs to
 * replay identically.
 */
export function keyConditions(options: {
  readonly ifAbsent?: boolean | undefined;
  readonly ifPresent?: boolean | undefined;
  readonly ifRevision?: number | undefined;
  readonly ifVersion?: number | undefined;
}): Condition[] {
  const { ifAbsent, ifPresent, ifRevision: modRevision, ifVersion: version } = options;
  const conditions: Condition[] = [];
  if (ifAbsent === true || modRevision === 0 || version === 0) conditions.push({ type: 'absent' });
  if (ifPresent === true) conditions.push({ type: 'present' });
  if (modRevision !== undefined && modRevision > 0) conditions.push({ type: 'revision', modRevision });
  if (version !== undefined && version > 0) conditions.push({ type: 'version', version });
  return conditions;
}
