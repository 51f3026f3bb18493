import type { VNode } from 'preact';

import { formatDuration } from '../../base/format.ts';
import { OLDEST_JOB_CANDIDATES, parseJobState } from '../../wire/keys/queue-keys.ts';
import { queuePrefixOf } from '../store/jobs.ts';
import type { ConsoleSession } from '../store/session.ts';
import { useLiveQuery, useSession } from './live.ts';

/** Shows how long the oldest waiting job of a queue has been ready to start. A delay does not count. */
export function OldestJobAge({ queue }: { readonly queue: string }): VNode {
  const session = useSession();
  const { value = '…', error } = useLiveQuery((signal) => describeAge(session, queue, signal), 'poll', [
    queue,
  ]);
  // An age that has stopped growing would hide a backlog.
  return <>{error === undefined ? value : 'unknown'}</>;
}

async function describeAge(
  { db, health }: ConsoleSession,
  queue: string,
  signal: AbortSignal,
): Promise<string> {
  const scans = ['waiting/', 'suspect/'].map((dir) => ({
    scan: { prefix: queuePrefixOf(queue) + dir },
    limit: OLDEST_JOB_CANDIDATES,
  }));
  const { results } = await db.txn({ do: scans }, { signal });
  const dueTimes = results.flatMap(({ entries }) =>
    entries.map((state) => parseJobState(state.text()).dueAtMs),
  );
  if (dueTimes.length === 0) return '–';
  // Due times are in cluster time. Unlike the status and the metrics, this route reports it to any login.
  const response = await health.read(health.cluster.report.leader, 'ages', { revisions: '0' });
  const nowMs = 'json' in response ? response.json.clusterTimeMs : null;
  return nowMs === null ? 'unknown' : formatDuration(nowMs - Math.min(...dueTimes));
}
