/** Finds a leader that cannot commit, although it is connected to a majority. */

import { formatDuration } from '../base/format.ts';
import type { Finding } from './finding-causes.ts';
import type { HealthCheckInput } from './health-check-input.ts';
import { withHostComment } from './suggested-commands.ts';
import { threshold } from './thresholds.ts';

export function checkCommits({ responding, leader }: HealthCheckInput): readonly Finding[] {
  const status = responding.find(({ id }) => id === leader)?.status;
  if (status === undefined || status.commitWaitMs === null) return [];
  // A leader that is behind has committed nothing in its term, so the outage before its election is not over.
  if (status.commitWaitMs < threshold('commitWaitMs') && !status.isCatchingUp) return [];
  const what = `writes are stalled: leader ${status.id} has waited ${formatDuration(status.commitWaitMs)} for a quorum. Check the voters' disks and the network between them`;
  const command = withHostComment('each voter', 'iostat -x 1 5');
  return [{ cause: 'writes-stalled', nodes: [], what, command }];
}
