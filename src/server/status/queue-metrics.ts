/**
 * Decides which queues get series of their own. Clients choose the names, so their number and length are
 * bounded here.
 */
import type { Permissions } from '../../kv/access/permissions.ts';
import type { QueueDepth, QueueDepths } from '../../kv/queues/queue-depths.ts';
import { keyAfter } from '../../kv/tables/key-text.ts';
import { JOB_STATUSES } from '../../ops/queue-records.ts';
import { parseWaitQueue, waitQueuePrefix } from '../../wire/keys/wait-queue-keys.ts';

export const MAX_NAMED_QUEUES = 100;
export const MAX_QUEUE_LABEL_LENGTH = 200;

export interface QueueMetrics extends Pick<QueueDepths, 'isTruncated'> {
  /** The last one has an empty name, and stands for all queues that have no series of their own. */
  readonly series: readonly QueueSeries[];
}

interface QueueSeries extends Pick<QueueDepth, 'jobs' | 'oldestAgeMs'> {
  readonly queue: string;
  /** The number of paused queues that the series stands for. */
  readonly pausedCount: number;
}

/** `permissions` are those of the caller; null if it has all. */
export function queueMetrics(
  { queues, isTruncated }: QueueDepths,
  permissions: Permissions | 'none' | null,
): QueueMetrics {
  const named: QueueSeries[] = [];
  const others = {
    queue: '',
    jobs: { waiting: 0, delayed: 0, running: 0, dead: 0 },
    oldestAgeMs: 0,
    pausedCount: 0,
  };
  for (const { prefix, jobs, oldestAgeMs, isPaused } of queues) {
    const queue = named.length < MAX_NAMED_QUEUES && maySeeName(prefix, permissions) ? labelOf(prefix) : null;
    if (queue === null) {
      for (const status of JOB_STATUSES) others.jobs[status] += jobs[status];
      // The alerts ignore the age of a paused queue, and could not tell it from those of the others.
      if (isPaused) others.pausedCount += 1;
      else others.oldestAgeMs = Math.max(others.oldestAgeMs, oldestAgeMs);
    } else {
      named.push({ queue, jobs, oldestAgeMs, pausedCount: Number(isPaused) });
    }
  }
  return { series: [...named, others], isTruncated };
}

/** The prefix itself is a key without data, so a rule can reveal the name of a queue and none of its jobs. */
function maySeeName(prefix: string, permissions: Permissions | 'none' | null): boolean {
  if (permissions === 'none') return false;
  const keys = { start: prefix, end: keyAfter(prefix) };
  return permissions === null || permissions.check([{ permission: 'read', keys }]) === null;
}

/** Returns null also for a prefix that the SDK would not write: two of those could have the same label. */
function labelOf(prefix: string): string | null {
  const bytes = Buffer.from(prefix, 'latin1');
  const name = parseWaitQueue(bytes.toString())?.name;
  if (name === undefined || name.length > MAX_QUEUE_LABEL_LENGTH || /\p{Cc}/u.test(name)) return null;
  return bytes.equals(waitQueuePrefix('queue', name)) ? name : null;
}
