/** The schedules of one queue with their next runs. */
import type { VNode } from 'preact';

import { DRIFT_TOLERANCE_MS } from '../../client/coordination/queue-schedule.ts';
import type { ScheduleInfo } from '../../client/exports.ts';
import { nodeClock } from '../data/node-clock.ts';
import { LoadingBoundary } from '../parts/feedback.tsx';
import { useLiveQuery, useSession } from '../parts/live.ts';
import { Table } from '../parts/table.tsx';
import { EscapedName } from '../parts/text.tsx';
import { linkTo } from '../store/address.ts';
import { takeFirstItems } from '../store/key-listing.ts';

const MAX_SCHEDULES = 50;

/** Shows nothing for a queue without schedules. */
export function QueueSchedules({ queue }: { readonly queue: string }): VNode | null {
  const { db } = useSession();
  const live = useLiveQuery(
    (signal) => takeFirstItems(db.queue(queue).schedules({ signal }), MAX_SCHEDULES),
    'poll',
    [queue],
  );
  if ((live.value?.items.length ?? 0) === 0) return null;
  return (
    <section>
      <h2>Schedules</h2>
      <LoadingBoundary live={live}>
        {({ items, more }) => (
          <>
            <Table
              label="Schedules"
              rows={items}
              idOf={({ name }) => name}
              empty="This queue has no schedules."
              columns={{
                Name: ({ name }) => <EscapedName text={name} />,
                Pattern: ({ cron }) => <EscapedName text={cron} />,
                'Time zone': ({ timezone }) => <EscapedName text={timezone} />,
                'Next run (local time)': (schedule) => <NextRun {...schedule} />,
                Job: ({ jobId: job }) =>
                  job === undefined ? '–' : <a href={linkTo('queues', { queue, job })}>{job}</a>,
              }}
            />
            {more && (
              <p class="quiet">
                These are the first {MAX_SCHEDULES}. <code>quorate queue schedules</code> lists all of them.
              </p>
            )}
          </>
        )}
      </LoadingBoundary>
    </section>
  );
}

/** Returns the time of the pattern, unless the job is postponed. The SDK judges that by the browser's clock. */
function nextRunOf({ dueAt, nextRunAt }: ScheduleInfo): Date | undefined {
  if (dueAt === undefined || nextRunAt === undefined || nextRunAt.getTime() === dueAt.getTime()) return dueAt;
  const startsAtMs = nodeClock.fromBrowserTime(nextRunAt.getTime());
  return Math.abs(startsAtMs - dueAt.getTime()) > DRIFT_TOLERANCE_MS ? new Date(startsAtMs) : dueAt;
}

function NextRun(schedule: ScheduleInfo): VNode {
  const { status } = schedule;
  const time = nextRunOf(schedule)?.toLocaleString(undefined, { timeZoneName: 'short' });
  if (status === 'delayed') return <>{time}</>;
  const problem =
    status === 'waiting' ? `Waiting for a worker since ${time}` : 'None until a worker adds the next job';
  return <span class="state warn">{problem}</span>;
}
