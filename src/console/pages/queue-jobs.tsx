/** One queue: its jobs of one status, or one job with its last failure. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';

import { formatDuration } from '../../base/format.ts';
import type { JobHolder, JobInfo, JobStatus, QueueCounts } from '../../client/exports.ts';
import { formatCount } from '../data/format.ts';
import { ClientLabel } from '../parts/client-label.tsx';
import { LoadingBoundary, useFeedback } from '../parts/feedback.tsx';
import { useLiveQuery, useSession } from '../parts/live.ts';
import { OldestJobAge } from '../parts/oldest-job.tsx';
import { Pager, Table } from '../parts/table.tsx';
import { EscapedLines, EscapedName, TextPreview } from '../parts/text.tsx';
import { ValueView } from '../parts/value.tsx';
import { linkTo, type PageAddress } from '../store/address.ts';
import { isNextJobOfSchedule, queuePrefixOf } from '../store/jobs.ts';
import { takeFirstItems } from '../store/key-listing.ts';
import { tryDecodeText } from '../store/values.ts';
import { AddJobButton, type OfQueue, PauseButton, RetryAllButton } from './queue-actions.tsx';
import { QueueSchedules } from './queue-schedules.tsx';

const PAGE_JOBS = 30;
const TABS = [
  { status: 'waiting', title: 'Waiting' },
  { status: 'delayed', title: 'Delayed' },
  { status: 'running', title: 'Running' },
  { status: 'dead', title: 'Dead-letter' },
] as const;

/** By the names of the SDK's methods. */
const ACTIONS = {
  retry: {
    verb: 'Retry',
    done: 'was requeued',
  },
  remove: {
    verb: 'Remove',
    done: 'was removed',
  },
} as const;
type Method = keyof typeof ACTIONS;

const METHODS: Readonly<Record<JobStatus, readonly Method[]>> = {
  waiting: ['remove'],
  delayed: ['remove'],
  running: [],
  dead: ['retry', 'remove'],
};

export function QueueJobs({ queue, params }: OfQueue & Pick<PageAddress, 'params'>): VNode {
  const { db, permissions } = useSession();
  const { job, after } = params;
  const { status } = TABS.find((tab) => tab.status === params['status']) ?? TABS[0];
  const { value: counts } = useLiveQuery((signal) => db.queue(queue).counts({ signal }), 'poll', [queue]);
  const { value: isPaused } = useLiveQuery(
    (signal) => db.queue(queue).isPaused({ signal }),
    { watch: { prefix: `${queuePrefixOf(queue)}paused` } },
    [queue],
  );
  const mayWrite = permissions.mayWrite(queuePrefixOf(queue));
  const retriable = status === 'dead' && job === undefined ? (counts?.dead ?? 0) : 0;
  return (
    <>
      <JobForm queue={queue} />
      <section class="details">
        <div class="row heading queue">
          <h2>
            <a href={linkTo('queues')}>Queues</a> › <EscapedName text={queue} />
          </h2>
          {mayWrite ? (
            <span class="row">
              {retriable > 0 && <RetryAllButton queue={queue} count={retriable} />}
              <AddJobButton queue={queue} />
              {isPaused !== undefined && <PauseButton queue={queue} method={isPaused ? 'resume' : 'pause'} />}
            </span>
          ) : (
            <span class="state">Read only</span>
          )}
        </div>
        {isPaused === true && (
          <p class="notice warn">
            <strong>This queue is paused.</strong> Workers get no jobs until it is resumed.
          </p>
        )}
        <StatusTabs queue={queue} counts={counts} current={job === undefined ? status : null} />
        {job === undefined ? (
          <JobList queue={queue} status={status} after={after} />
        ) : (
          <JobDetails queue={queue} id={job} />
        )}
      </section>
      {job === undefined && <QueueSchedules queue={queue} isPaused={isPaused === true} mayWrite={mayWrite} />}
    </>
  );
}

function StatusTabs({
  queue,
  counts,
  current,
}: OfQueue & { readonly counts: QueueCounts | undefined; readonly current: JobStatus | null }): VNode {
  return (
    <nav class="tabs counted" aria-label="Jobs by status">
      {TABS.map(({ status, title }) => (
        <a href={linkTo('queues', { queue, status })} aria-current={status === current ? 'page' : undefined}>
          {title} <span class="quiet">{counts === undefined ? '…' : formatCount(counts[status])}</span>
        </a>
      ))}
    </nav>
  );
}

function JobForm({ queue }: OfQueue): VNode {
  const [id, setId] = useState('');
  const submit = (event: Event): void => {
    event.preventDefault();
    location.hash = linkTo('queues', { queue, job: id.trim() });
  };
  return (
    <form class="row" role="search" onSubmit={submit}>
      <input
        type="search"
        aria-label="Job ID"
        placeholder="Job ID"
        value={id}
        onInput={(event) => setId(event.currentTarget.value)}
      />
      <button type="submit">Find</button>
    </form>
  );
}

function JobList({
  queue,
  status,
  after,
}: OfQueue & { readonly status: JobStatus; readonly after: string | undefined }): VNode {
  const { db } = useSession();
  const live = useLiveQuery(
    (signal) => takeFirstItems(db.queue(queue).list({ status, after, signal }), PAGE_JOBS),
    // The times of delayed and running jobs change without a write, and waiting jobs are under two prefixes.
    status === 'dead' ? { watch: { prefix: `${queuePrefixOf(queue)}dead/` } } : 'poll',
    [queue, status, after ?? ''],
  );
  return (
    <LoadingBoundary live={live}>
      {({ items, more }) => (
        <>
          {status === 'waiting' && items.length > 0 && (
            <p class="quiet">
              Oldest job age: <OldestJobAge queue={queue} />
            </p>
          )}
          <Table
            label="Jobs"
            rows={items}
            idOf={({ id }) => id}
            empty={`This queue has no ${after === undefined ? '' : 'more '}${status === 'dead' ? 'dead-letter' : status} jobs.`}
            columns={{
              Job: ({ id }) => <a href={linkTo('queues', { queue, job: id })}>{id}</a>,
              ...(items.some(({ type }) => type !== undefined) && {
                Type: ({ type }: JobInfo) => <EscapedName text={type ?? '–'} />,
              }),
              Value: ({ value }) => <TextPreview text={tryDecodeText(value) ?? '(binary)'} limit={100} />,
              ...(status === 'delayed' && {
                'Starts in': ({ startsInMs = 0 }: JobInfo) => formatDuration(startsInMs),
              }),
              ...(status === 'running' && {
                Holder: ({ holder }: JobInfo) => holder && <Holder holder={holder} />,
                'Running for': ({ runningMs }: JobInfo) =>
                  runningMs === undefined ? '–' : formatDuration(runningMs),
              }),
              ...(items.some(({ attempts, error }) => attempts > 0 || error !== undefined) && {
                Failures: ({ attempts }: JobInfo) => attempts,
                'Last error': ({ error }: JobInfo) => <TextPreview text={error ?? '–'} />,
              }),
              ...(METHODS[status].length > 0 && {
                Action: (job: JobInfo) => <Actions queue={queue} job={job} />,
              }),
            }}
          />
          <Pager
            first={after === undefined ? null : linkTo('queues', { queue, status })}
            next={more ? linkTo('queues', { queue, status, after: items.at(-1)?.id }) : null}
          />
        </>
      )}
    </LoadingBoundary>
  );
}

function JobDetails({ queue, id }: OfQueue & { readonly id: string }): VNode {
  const { db } = useSession();
  const live = useLiveQuery(async (signal) => ({ job: await db.queue(queue).get(id, { signal }) }), 'poll', [
    queue,
    id,
  ]);
  return (
    <LoadingBoundary live={live}>
      {({ job }) =>
        job === undefined ? (
          <p class="empty">Job {id} not found. Completed and removed jobs are not retained.</p>
        ) : (
          <>
            <div class="row heading">
              <h3>Job {job.id}</h3>
              <Actions queue={queue} job={job} />
            </div>
            <Facts
              facts={{
                Status: job.status,
                Type: job.type,
                Schedule: job.schedule && `${job.schedule.name}, due ${job.schedule.dueAt.toLocaleString()}`,
                'Starts in': job.startsInMs === undefined ? undefined : formatDuration(job.startsInMs),
                Holder: job.holder && <Holder holder={job.holder} />,
                'Running for': job.runningMs === undefined ? undefined : formatDuration(job.runningMs),
                Failures: String(job.attempts),
              }}
            />
            <ValueView bytes={job.value} />
            {job.error !== undefined && <Failure job={job} />}
          </>
        )
      }
    </LoadingBoundary>
  );
}

/** Links to the worker's lease, where the user can take its jobs away. */
function Holder({ holder: { label, lease } }: { readonly holder: JobHolder }): VNode {
  return (
    <a href={linkTo('leases', { id: String(lease) })}>
      <ClientLabel label={label} />
    </a>
  );
}

function Failure({ job: { failedAt, error, cause, stack } }: { readonly job: JobInfo }): VNode {
  return (
    <>
      <h3>Last failure</h3>
      <Facts facts={{ Time: failedAt?.toLocaleString(), Error: error, Cause: cause }} />
      {stack !== undefined && (
        <pre class="value" tabindex={0} aria-label="Stack trace">
          <EscapedLines text={stack} />
        </pre>
      )}
    </>
  );
}

function Facts({ facts }: { readonly facts: Readonly<Record<string, string | VNode | undefined>> }): VNode {
  return (
    <dl class="facts">
      {Object.entries(facts).map(
        ([title, text]) =>
          text !== undefined && (
            <div key={title}>
              <dt>{title}</dt>
              <dd>{typeof text === 'string' ? <EscapedLines text={text} /> : text}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

function Actions({ queue, job }: OfQueue & { readonly job: JobInfo }): VNode | null {
  const { id, status, value, failedAt } = job;
  const { db, permissions } = useSession();
  const { ask } = useFeedback();
  const offer = (method: Method): void => {
    const { verb, done } = ACTIONS[method];
    ask({
      title: `${verb} job ${id}?`,
      body: (
        <>
          {method === 'retry' ? <p>The job will be requeued.</p> : <RemovalEffect queue={queue} job={job} />}
          <ValueView bytes={value} />
        </>
      ),
      verb: `${verb} job`,
      rejection: 'Go back',
      isDestructive: method !== 'retry',
      act: async () => {
        // After an unknown outcome, the job may have been requeued, and be dead again.
        const current = method === 'retry' ? await db.queue(queue).get(id) : undefined;
        if (current?.status === 'dead' && current.failedAt?.getTime() !== failedAt?.getTime()) {
          throw new Error('the job was retried meanwhile, and has failed again');
        }
        if (await db.queue(queue)[method](id)) return `Job ${id} ${done}.`;
        throw new Error(explainRejection(await db.queue(queue).get(id)));
      },
    });
  };
  if (!permissions.mayWrite(`${queuePrefixOf(queue)}${status}/`)) return null;
  return (
    <span class="row end">
      {METHODS[status].map((method) => (
        <button type="button" class={method === 'retry' ? '' : 'danger'} onClick={() => offer(method)}>
          {ACTIONS[method].verb} job
        </button>
      ))}
    </span>
  );
}

function RemovalEffect({ queue, job }: OfQueue & { readonly job: JobInfo }): VNode {
  const { db } = useSession();
  const live = useLiveQuery((signal) => isNextJobOfSchedule(db, queue, job, { signal }), 'poll', [
    queue,
    job.id,
  ]);
  return (
    <LoadingBoundary live={live}>
      {(isNext) =>
        isNext ? (
          <p>
            {job.status === 'delayed'
              ? 'This is the next job of a schedule, so a worker will add it again.'
              : 'This run of the schedule will be skipped, and a worker will add the job for the next one.'}{' '}
            To stop the schedule, use <code>quorate queue unschedule</code>.
          </p>
        ) : (
          <p>The job will not run.</p>
        )
      }
    </LoadingBoundary>
  );
}

/** Says why a job could not be retried or removed, given its state after the attempt. */
function explainRejection(job: JobInfo | undefined): string {
  if (job === undefined) return 'the job no longer exists';
  if (job.holder === undefined) return `the job has changed, and is now ${job.status}`;
  const worker = job.holder.label === '' ? 'a worker' : job.holder.label;
  return `the job is running on ${worker}; wait until the attempt ends, or stop that worker`;
}
