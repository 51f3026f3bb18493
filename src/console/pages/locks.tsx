/** Locks, elections and semaphores: who holds each, and who waits for it. */
import type { VNode } from 'preact';

import { formatDuration } from '../../base/format.ts';
import type { Db } from '../../client/exports.ts';
import { waitQueueNamePrefix } from '../../wire/keys/wait-queue-keys.ts';
import { formatCount } from '../data/format.ts';
import { ClientLabel } from '../parts/client-label.tsx';
import { LoadingBoundary, useFeedback } from '../parts/feedback.tsx';
import { useLiveQuery, useSession } from '../parts/live.ts';
import { noneListed, Pager, PrefixForm, Table } from '../parts/table.tsx';
import { EscapedName } from '../parts/text.tsx';
import { useRevisionTimes } from '../parts/times.ts';
import { linkTo, type PageAddress } from '../store/address.ts';

type Lock = Awaited<ReturnType<Db['listLocks']>>['items'][number];
type Holder = Lock['holders'][number];

const KINDS = [
  { kind: 'lock', title: 'Locks' },
  { kind: 'election', title: 'Elections' },
  { kind: 'semaphore', title: 'Semaphores' },
] as const;
const PAGE_LOCKS = 50;
const WAITERS_SHOWN = 5;

export function LocksPage({ params }: Pick<PageAddress, 'params'>): VNode {
  const { prefix = '' } = params;
  return (
    <>
      <PrefixForm page="locks" prefix={prefix} />
      {KINDS.map(({ kind, title }) => (
        <LocksOfKind kind={kind} title={title} prefix={prefix} after={params[kind]} />
      ))}
    </>
  );
}

interface KindProps {
  readonly kind: Lock['kind'];
  readonly title: string;
  readonly prefix: string;
  readonly after: string | undefined;
}

function LocksOfKind({ kind, title, prefix, after }: KindProps): VNode {
  const { db, permissions } = useSession();
  const { ask } = useFeedback();
  const live = useLiveQuery(
    (signal) => db.listLocks({ kind, prefix, after, limit: PAGE_LOCKS, signal }),
    'poll',
    [kind, prefix, after ?? ''],
  );
  // A token is the revision at which its holder joined the queue.
  const tokens = (live.value?.items ?? [])
    .flatMap(({ holders }) => holders.map(({ token }) => token))
    .slice(0, PAGE_LOCKS);
  const times = useRevisionTimes(tokens);
  const held = kind === 'semaphore' ? 'permit' : kind;
  const release = ({ name, waiting }: Lock, { label, token }: Holder): void =>
    ask({
      title: (
        <>
          Release {kind === 'semaphore' && 'a permit of '}the {kind} <EscapedName text={name} />?
        </>
      ),
      body: (
        <>
          <p>
            The {held} will be taken from <ClientLabel label={label} />, and{' '}
            {waiting[0] === undefined ? (
              'it will become available'
            ) : (
              <>
                <ClientLabel label={waiting[0].label} /> will acquire it
              </>
            )}
            .
          </p>
          <p>
            Writes with fencing token {token} will be rejected. If the holder is still running, its unfenced
            operations are not blocked.
          </p>
        </>
      ),
      verb: 'Release',
      isDestructive: true,
      act: async () => {
        if (await db.forceRelease(name, token, { kind })) return `The ${held} was released.`;
        throw new Error(`the ${held} is no longer held with fencing token ${token}`);
      },
    });
  return (
    <section>
      <h2>{title}</h2>
      <LoadingBoundary live={live} subject={kind}>
        {({ items, next }) => (
          <>
            <Table
              label={title}
              rows={items.flatMap((lock) => lock.holders.map((holder) => ({ lock, holder })))}
              idOf={({ lock, holder }) => `${holder.token} ${lock.name}`}
              empty={noneListed(`active ${kind}s`, { prefix, isFirstPage: after === undefined })}
              columns={{
                Name: ({ lock }) => (
                  <strong>
                    <EscapedName text={lock.name} />
                  </strong>
                ),
                [kind === 'election' ? 'Leader' : 'Holder']: ({ holder }) => (
                  <ClientLabel label={holder.label} />
                ),
                Token: ({ holder }) => holder.token,
                Requested: ({ holder }) => times[tokens.indexOf(holder.token)] ?? '–',
                'Remaining TTL': ({ holder: { lease, remainingMs } }) =>
                  remainingMs === undefined ? (
                    '–'
                  ) : (
                    <a href={linkTo('leases', { id: String(lease) })}>{formatDuration(remainingMs)}</a>
                  ),
                Waiting: ({ lock }) => <Waiters lock={lock} />,
                Action: ({ lock, holder }) =>
                  permissions.mayWrite(`${waitQueueNamePrefix(kind, lock.name)}#`) && (
                    <button type="button" class="danger" onClick={() => release(lock, holder)}>
                      Release
                    </button>
                  ),
              }}
            />
            <Pager
              first={after === undefined ? null : linkTo('locks', { prefix })}
              next={next === undefined ? null : linkTo('locks', { prefix, [kind]: next })}
            />
          </>
        )}
      </LoadingBoundary>
    </section>
  );
}

function Waiters({ lock: { waiting, waitingCount } }: { readonly lock: Lock }): VNode {
  if (waitingCount === 0) return <>–</>;
  return (
    <>
      <ol>
        {waiting.slice(0, WAITERS_SHOWN).map(({ label }) => (
          <li>
            <ClientLabel label={label} />
          </li>
        ))}
      </ol>
      {waitingCount > WAITERS_SHOWN && `and ${formatCount(waitingCount - WAITERS_SHOWN)} more`}
    </>
  );
}
