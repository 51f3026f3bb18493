/** Reads and compares all records of a state. */
import { isDeepStrictEqual } from 'node:util';

import type { KvRecord, StateMachine } from '../../../../src/kv/index.ts';

const EVERYTHING = { start: new Uint8Array(0), end: new Uint8Array(0) };
export const SCAN = {
  type: 'scan',
  range: EVERYTHING,
  limit: 0,
  reverse: false,
  keysOnly: false,
  countOnly: false,
} as const;
export const ONE_PAGE = { maxPageRecords: 1 << 20, maxPageBytes: 1 << 30 };

export function allRecordsOf(machine: StateMachine): readonly KvRecord[] {
  const result = machine.query(SCAN, ONE_PAGE);
  return result.type === 'scan' ? result.records : [];
}

export function describeRecord({
  key,
  value,
  createRevision,
  modRevision,
  version,
  lease,
  deadlineMs,
}: KvRecord): string {
  const [keyText, valueText] = [key, value].map((bytes) => Buffer.from(bytes).toString('latin1'));
  const lifetime = deadlineMs === undefined ? `lease ${lease}` : `deadline ${deadlineMs}`;
  return `${keyText}=${valueText} (${createRevision}, ${modRevision}, version ${version}, ${lifetime})`;
}

/** Compares two lists of `describeRecord`. Returns null if they are equal. */
export function describeDifference(found: readonly string[], wanted: readonly string[]): string | null {
  if (isDeepStrictEqual(found, wanted)) return null;
  const extra = found.filter((record) => !wanted.includes(record));
  const missing = wanted.filter((record) => !found.includes(record));
  return `has [${extra.join(', ')}] for [${missing.join(', ')}]`;
}
