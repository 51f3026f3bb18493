/** Shortens values for the history. Large ones are compared by their digests. */
import { createHash } from 'node:crypto';

import type { KvRecord } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { WireWatchEvent } from '../../../src/wire/messages/watch-events.ts';

const MAX_VALUE_BYTES = 64;

export function shortened(event: WireWatchEvent): WireWatchEvent {
  const previous = shortRecord(event.previous);
  return event.type === 'delete'
    ? { ...event, previous }
    : { ...event, record: shortRecord(event.record), previous };
}

function shortRecord<Kept extends KvRecord | null>(record: Kept): Kept {
  if (record === null || record.value.length <= MAX_VALUE_BYTES) return record;
  return { ...record, value: createHash('sha256').update(record.value).digest() };
}
