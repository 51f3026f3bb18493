/** The schedules of one queue with their next and last runs. */
import type { VNode } from 'preact';

import type { LastRun, ScheduleInfo } from '../../client/exports.ts';
import { LoadingBoundary, useFeedback } from '../parts/feedback.tsx';
import { useLiveQuery, useSession } from '../parts/live.ts';
import { Table } from '../parts/table.tsx';
import { EscapedName, TextPreview } from '../parts/text.tsx';
import { linkTo } from '../store/address.ts';
import { describePush, newDeduplication, runScheduleOnce } from '../store/jobs.ts';
import { takeFirstItems } from '../store/key-listing.ts';
import type { OfQueue } from './queue-actions.tsx';

const MAX_SCHEDULES = 50;
const RUN_STATUSES = {
  running: { title: 'Running', tone: '', hasJob: true },
  retrying: { title: 'Retrying', tone: 'warn', hasJob: true },
  done: { title: 'Done', tone: '', hasJob: false },
  dead: { title: 'Dead-letter', tone: 'bad', hasJob: true },
  removed: { title: 'Removed', tone: 'warn', hasJob: false },
} as const;

type Props = OfQueue & Readonly<Record<'isPaused' | 'mayWrite', boolean>>;

/** Shows nothing for a queue without schedules. */
export function QueueSchedules({ queue, isPaused, mayWrite }: Props): VNode | null {
  const { db } = useSession();
  const { ask } = useFeedback();
  const runNow = (name: string): void => {
    const once = newDeduplication();
    ask({
      title: (
        <>
          Run <EscapedName text={name} /> now?
        </>
      ),
      body: (
        <p>
          This adds a job, and does not change the next run.
          {isPaused && ' The job will wait until the queue is resumed.'}
        </p>
      ),
      verb: 'Run now',
      act: async () => describePush(await runScheduleOnce(db, queue, name, once)),
    });
  };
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
                'Next run (local time)': (schedule) => <NextRun schedule={schedule} isPaused={isPaused} />,
                'Next job': ({ jobId: job }) =>
                  job === undefined ? '–' : <a href={linkTo('queues', { queue, job })}>{job}</a>,
                'Last run': ({ lastRun }) =>
                  lastRun === undefined ? '–' : <LastRunView queue={queue} run={lastRun} />,
                ...(mayWrite && {
                  Action: ({ name }: ScheduleInfo) => (
                    <button type="button" onClick={() => runNow(name)}>
                      Run now
                    </button>
                  ),
                }),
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

function NextRun({
  schedule,
  isPaused,
}: {
  readonly schedule: ScheduleInfo;
  readonly isPaused: boolean;
}): VNode {
  const { status, nextRunAt } = schedule;
  const time = nextRunAt && formatTime(nextRunAt);
  if (status === 'delayed') return <>{time}</>;
  const problem =
    status === 'waiting'
      ? `Waiting for ${isPaused ? 'the queue to resume' : 'a worker'} since ${time}`
      : 'None until a worker adds the next job';
  return <span class="state warn">{problem}</span>;
}

function LastRunView({ queue, run }: OfQueue & { readonly run: LastRun }): VNode {
  const { jobId: job, dueAt, status, error } = run;
  const { title, tone, hasJob } = RUN_STATUSES[status];
  return (
    <>
      {hasJob ? (
        <a class={`state ${tone}`} href={linkTo('queues', { queue, job })}>
          {title} ›
        </a>
      ) : (
        <span class={`state ${tone}`}>{title}</span>
      )}{' '}
      {formatTime(dueAt)}
      {error !== undefined && (
        <div class="quiet">
          <TextPreview text={error} limit={100} />
        </div>
      )}
    </>
  );
}

function formatTime(time: Date): string {
  return time.toLocaleString(undefined, { timeZoneName: 'short' });
}
