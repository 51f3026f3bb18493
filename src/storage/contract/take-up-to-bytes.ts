import type { EngineRecord } from './interfaces.ts';

/**
 * Returns the shortest prefix of `records` whose size reaches `maxBytes`, or all records if their total is
 * smaller.
 */
export function takeUpToBytes(records: readonly EngineRecord[], maxBytes: number): readonly EngineRecord[] {
  let bytes = 0;
  const last = records.findIndex(({ key, value }) => (bytes += key.length + value.length) >= maxBytes);
  return last < 0 ? records : records.slice(0, last + 1);
}
