/** Queues with the numbers of their jobs. */
import type { VNode } from 'preact';

import { formatCount } from '../data/format.ts';
import { LoadingBoundary } from '../parts/feedback.tsx';
import { useLiveQuery, useSession } from '../parts/live.ts';
import { OldestJobAge } from '../parts/oldest-job.tsx';
import { noneListed, Pager, PrefixForm, Table } from '../parts/table.tsx';
import { EscapedName } from '../parts/text.tsx';
import { linkTo, type PageAddress } from '../store/address.ts';
import { QueueJobs } from './queue-jobs.tsx';

const PAGE_QUEUES = 50;

export function QueuesPage({ params }: Pick<PageAddress, 'params'>): VNode {
  const { queue = '' } = params;
  return queue === '' ? <QueueList params={params} /> : <QueueJobs queue={queue} params={params} />;
}

function QueueList({ params }: Pick<PageAddress, 'params'>): VNode {
  const { db } = useSession();
  const { prefix = '', after } = params;
  const live = useLiveQuery(
    (signal) => db.listQueues({ prefix, after, limit: PAGE_QUEUES, signal }),
    'poll',
    [prefix, after ?? ''],
  );
  return (
    <>
      <PrefixForm page="queues" prefix={prefix} />
      <section>
        <h2>Queues</h2>
        <LoadingBoundary live={live} subject="queue">
          {({ items, next }) => (
            <>
              <Table
                label="Queues"
                rows={items}
                idOf={({ name }) => name}
                empty={noneListed('queues with jobs', { prefix, isFirstPage: after === undefined })}
                columns={{
                  Name: ({ name, isPaused }) => (
                    <>
                      <strong>
                        <a href={linkTo('queues', { queue: name })}>
                          <EscapedName text={name} />
                        </a>
                      </strong>{' '}
                      {isPaused && <span class="state warn">Paused</span>}
                    </>
                  ),
                  Waiting: ({ waiting }) => formatCount(waiting),
                  'Oldest job age': ({ name, waiting }) =>
                    waiting === 0 ? '–' : <OldestJobAge queue={name} />,
                  Delayed: ({ delayed }) => formatCount(delayed),
                  Running: ({ running }) => formatCount(running),
                  'Dead-letter': ({ name, dead }) =>
                    dead === 0 ? (
                      '0'
                    ) : (
                      <a class="state bad" href={linkTo('queues', { queue: name, status: 'dead' })}>
                        {formatCount(dead)} dead-letter ›
                      </a>
                    ),
                }}
              />
              {prefix !== '' && !items.some(({ name }) => name === prefix) && (
                <p>
                  <a href={linkTo('queues', { queue: prefix })}>
                    Open the queue <EscapedName text={prefix} /> ›
                  </a>
                </p>
              )}
              <Pager
                first={after === undefined ? null : linkTo('queues', { prefix })}
                next={next === undefined ? null : linkTo('queues', { prefix, after: next })}
              />
            </>
          )}
        </LoadingBoundary>
      </section>
    </>
  );
}
