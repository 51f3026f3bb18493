/** Queues with the numbers of their jobs, and the dead jobs of one queue. */
import type { VNode } from 'preact';
import { keyText } from '../../client/arguments/keys.ts';
import { waitQueuePrefix } from '../../wire/keys/wait-queue-keys.ts';
import { formatCount } from '../data/format.ts';
import { Loaded, useFeedback } from '../parts/feedback.tsx';
import { useLive, useSession } from '../parts/live.ts';
import { Pager, PrefixForm, Table } from '../parts/table.tsx';
import { Name } from '../parts/text.tsx';
import { Value } from '../parts/value.tsx';
import { type Address, linkTo } from '../store/address.ts';
import { firstOf } from '../store/key-listing.ts';
import { textOf } from '../store/values.ts';

const PAGE_QUEUES = 50;
const JOBS_SHOWN = 30;

export function QueuesPage({ params }: Pick<Address, 'params'>): VNode {
  const { db } = useSession();
  const { prefix = '', after, queue } = params;
  const live = useLive((signal) => db.listQueues({ prefix, after, limit: PAGE_QUEUES, signal }), 'poll', [
    prefix,
    after ?? '',
  ]);
  return (
    <>
      <PrefixForm page="queues" prefix={prefix} />
      <section>
        <h2>Queues</h2>
        <Loaded live={live} subject="queue">
          {({ items, next }) => (
            <>
              <Table
                label="Queues"
                rows={items}
                idOf={({ name }) => name}
                empty="No queue has jobs."
                columns={{
                  Name: ({ name }) => (
                    <strong>
                      <Name text={name} />
                    </strong>
                  ),
                  Waiting: ({ waiting }) => formatCount(waiting),
                  Delayed: ({ delayed }) => formatCount(delayed),
                  Running: ({ running }) => formatCount(running),
                  Dead: ({ name, dead }) =>
                    dead === 0 ? (
                      '0'
                    ) : (
                      <a class="state bad" href={linkTo('queues', { prefix, after, queue: name })}>
                        {formatCount(dead)} dead ›
                      </a>
                    ),
                }}
              />
              <Pager
                first={after === undefined ? null : linkTo('queues', { prefix })}
                next={next === undefined ? null : linkTo('queues', { prefix, after: next })}
              />
            </>
          )}
        </Loaded>
      </section>
      {queue !== undefined && <DeadJobs name={queue} />}
    </>
  );
}

function DeadJobs({ name }: { readonly name: string }): VNode {
  const { db, rights } = useSession();
  const { ask } = useFeedback();
  const watch = { prefix: `${keyText(waitQueuePrefix('queue', name))}dead/` };
  const live = useLive((signal) => firstOf(db.queue(name).deadJobs({ signal }), JOBS_SHOWN), { watch }, [
    name,
  ]);
  const offer = (verb: 'Retry' | 'Remove', id: number, payload: Uint8Array): void =>
    ask({
      title: `${verb} job ${id}?`,
      body: (
        <>
          <p>{verb === 'Retry' ? 'A worker will run it again.' : 'It will never run.'}</p>
          <Value bytes={payload} />
        </>
      ),
      verb,
      isDestructive: verb === 'Remove',
      act: async () => {
        const queue = db.queue(name);
        if (!(await (verb === 'Retry' ? queue.retry(id) : queue.remove(id))))
          throw new Error('the job is no longer dead');
        return verb === 'Retry' ? `Job ${id} waits for a worker.` : `Job ${id} was removed.`;
      },
    });
  return (
    <section>
      <h2>
        Dead jobs of <Name text={name} />
      </h2>
      <Loaded live={live}>
        {({ items, more }) => (
          <>
            <Table
              label="Dead jobs"
              rows={items}
              idOf={({ id }) => String(id)}
              empty="This queue has no dead jobs."
              columns={{
                Job: ({ id, type }) => (
                  <>
                    {id} <Name text={type ?? ''} />
                  </>
                ),
                Value: ({ value }) => <Name text={textOf(value) ?? '(binary)'} limit={100} />,
                Attempts: ({ attempts }) => attempts,
                'Last error': ({ error }) => <Name text={error} />,
                Action: ({ id, value }) =>
                  rights.mayWrite(watch.prefix) && (
                    <span class="row end">
                      <button type="button" onClick={() => offer('Retry', id, value)}>
                        Retry
                      </button>
                      <button type="button" class="danger" onClick={() => offer('Remove', id, value)}>
                        Remove
                      </button>
                    </span>
                  ),
              }}
            />
            {more && (
              <p class="quiet">
                These are the oldest {JOBS_SHOWN}. <code>quorate queue dead</code> lists all.
              </p>
            )}
          </>
        )}
      </Loaded>
    </section>
  );
}
