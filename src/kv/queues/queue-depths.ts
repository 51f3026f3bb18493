/** Counts the jobs of all queues for the metrics of a node. It changes nothing, and its work is bounded. */
import {
  type JobStatus,
  MAX_STATE_BYTES,
  OLDEST_JOB_CANDIDATES,
  parseJobState,
  parseQueueKey,
  type QueueDirectory,
} from '../../ops/queue-records.ts';
import { COST_US, type WorkMeter } from '../cost/meter.ts';
import type { RecordTable } from '../records/record-table.ts';
import { keyAfter, prefixTextRange } from '../tables/key-text.ts';

export interface QueueDepth {
  /** The prefix of the queue's keys, with one character for each byte. */
  readonly prefix: string;
  readonly jobs: Readonly<Record<JobStatus, number>>;
  /** The time since the oldest waiting job could have started; 0 if none waits. */
  readonly oldestAgeMs: number;
  readonly isPaused: boolean;
}

export interface QueueDepths {
  /** In the order of their keys. */
  readonly queues: readonly QueueDepth[];
  /** Whether further queues were left out. */
  readonly isTruncated: boolean;
}

export const MAX_COUNTED_QUEUES = 1_000;
/** Ends the count earlier if keys or states are very long. */
const MAX_WORK_US = 40_000;
const ALL_QUEUES = prefixTextRange('~queue/');

export function queueDepths(records: RecordTable, meter: WorkMeter, clusterTimeMs: number): QueueDepths {
  const queues: QueueDepth[] = [];
  const untilUs = meter.workUs + MAX_WORK_US;
  for (let [start, steps] = [ALL_QUEUES.start, 0]; ; steps += 1) {
    const [key] = records.keys({ start, end: ALL_QUEUES.end }, false, 1);
    if (key === undefined) return { queues, isTruncated: false };
    if (steps === MAX_COUNTED_QUEUES || meter.workUs > untilUs) return { queues, isTruncated: true };
    meter.charge(COST_US.keyByte * key.length);
    const prefix = parseQueueKey(key)?.queue;
    // `$` follows the `#` that ends a prefix.
    start = prefix === undefined ? keyAfter(key) : `${prefix.slice(0, -1)}$`;
    if (prefix === undefined) continue;
    const count = (dir: QueueDirectory): number => records.count(prefixTextRange(`${prefix}${dir}/`));
    queues.push({
      prefix,
      jobs: {
        waiting: count('waiting') + count('suspect'),
        delayed: count('delayed'),
        running: count('running'),
        dead: count('dead'),
      },
      oldestAgeMs: Math.max(0, clusterTimeMs - oldestDueAtMs(records, meter, prefix)),
      isPaused: records.find(`${prefix}paused/`) !== undefined,
    });
  }
}

/** Returns Infinity if no job waits. Reads only one value, because values may be on the disk. */
function oldestDueAtMs(records: RecordTable, meter: WorkMeter, prefix: string): number {
  const [row] = ['waiting', 'suspect']
    .flatMap((dir) => records.keys(prefixTextRange(`${prefix}${dir}/`), false, OLDEST_JOB_CANDIDATES))
    .map((key) => records.rowOf(key))
    .toSorted((a, b) => records.createRevision(a) - records.createRevision(b));
  if (row === undefined || records.valueBytes(row) > MAX_STATE_BYTES) return Infinity;
  meter.charge(COST_US.jobStateByte * records.valueBytes(row));
  return parseJobState(Buffer.from(records.value(row)).toString()).dueAtMs;
}
