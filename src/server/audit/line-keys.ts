/**
 * Formats the keys of one audit record within a size limit. Short keys are shown in full and long ones share the rest,
 * so that a few long keys do not displace the others.
 */
import type { TextRange } from '../../kv/tables/key-text.ts';
import { keysText } from '../config/keys-text.ts';
import type { AuditRecord } from '../contract/audit.ts';

/** The size of all keys of a record, in JSON. One printable key of the default maximum size fits in full. */
export const KEYS_BYTES_MAX = 8 * 1_024;
/** A key gets at least this much, or is left out. 256 keys fit, which fill both branches of a transaction. */
const KEY_BYTES_MIN = 32;

export function lineKeys(ranges: readonly TextRange[]): Pick<AuditRecord, 'keys' | 'keysOmitted'> {
  const shortestFirst = ranges.toSorted((one, other) => one.start.length - other.start.length);
  const shown = new Map<TextRange, string>();
  let leftBytes = KEYS_BYTES_MAX;
  for (const [place, range] of shortestFirst.entries()) {
    if (leftBytes < KEY_BYTES_MIN) break;
    const shareBytes = Math.max(KEY_BYTES_MIN, Math.floor(leftBytes / (ranges.length - place)));
    const text = truncated(keysText(range, shareBytes), shareBytes);
    shown.set(range, text);
    leftBytes -= bytesOf(text);
  }
  const keys = ranges.flatMap((range) => shown.get(range) ?? []);
  return keys.length === ranges.length ? { keys } : { keys, keysOmitted: ranges.length - keys.length };
}

function truncated(text: string, bytesMax: number): string {
  let [result, { length }] = [text, text];
  for (let bytes = bytesOf(result); bytes > bytesMax; bytes = bytesOf(result)) {
    length = Math.floor((length * bytesMax) / bytes) - 1;
    result = `${text.slice(0, length)}…`;
  }
  return result;
}

/** Returns the size of a text in a JSON list, with its comma. */
function bytesOf(text: string): number {
  return Buffer.byteLength(JSON.stringify(text)) + 1;
}
