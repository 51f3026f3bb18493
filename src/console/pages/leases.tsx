/** The list of leases, and the keys of one lease. */
import type { VNode } from 'preact';

import { formatDuration } from '../../base/format.ts';
import type { LeaseState } from '../../client/exports.ts';
import { formatCount } from '../data/format.ts';
import { LoadingBoundary, useFeedback } from '../parts/feedback.tsx';
import { useLiveQuery, useSession } from '../parts/live.ts';
import { noneListed, Pager, Table } from '../parts/table.tsx';
import { EscapedName } from '../parts/text.tsx';
import { linkTo, type PageAddress } from '../store/address.ts';
import { takeFirstItems } from '../store/key-listing.ts';

const PAGE_LEASES = 100;
const KEYS_SHOWN = 100;

export function LeasesPage({ params: { id, skip } }: Pick<PageAddress, 'params'>): VNode {
  return id === undefined ? <AllLeases skip={Number(skip ?? 0)} /> : <OneLease id={id} />;
}

function AllLeases({ skip }: { readonly skip: number }): VNode {
  const { db } = useSession();
  const live = useLiveQuery(
    (signal) => takeFirstItems(db.leases.list({ signal }), skip + PAGE_LEASES),
    'poll',
    [skip],
  );
  return (
    <section>
      <h2>Leases</h2>
      <LoadingBoundary live={live}>
        {({ items, more }) => (
          <>
            <LeaseTable leases={items.slice(skip)} isFirstPage={skip === 0} />
            <Pager
              first={skip === 0 ? null : linkTo('leases')}
              next={more ? linkTo('leases', { skip: String(skip + PAGE_LEASES) }) : null}
            />
          </>
        )}
      </LoadingBoundary>
    </section>
  );
}

function OneLease({ id }: { readonly id: string }): VNode {
  const { db } = useSession();
  const live = useLiveQuery(async (signal) => (await db.leases.get(BigInt(id), { signal })) ?? null, 'poll', [
    id,
  ]);
  return (
    <section>
      <h2>
        Lease <EscapedName text={id} />
      </h2>
      <LoadingBoundary live={live}>
        {(lease) =>
          lease === null ? (
            <p class="empty">
              This lease has expired or was revoked, or you do not have permission to view it.
            </p>
          ) : (
            <>
              <LeaseTable leases={[lease]} isFirstPage />
              <h3>{lease.keyCount > KEYS_SHOWN ? 'Attached keys (partial list)' : 'Attached keys'}</h3>
              <ul>
                {lease.keys.slice(0, KEYS_SHOWN).map((key) => (
                  <li key={key}>
                    <a href={linkTo('keys', { key })}>
                      <EscapedName text={key} />
                    </a>
                  </li>
                ))}
              </ul>
            </>
          )
        }
      </LoadingBoundary>
    </section>
  );
}

function LeaseTable({
  leases,
  isFirstPage,
}: {
  readonly leases: readonly LeaseState[];
  readonly isFirstPage: boolean;
}): VNode {
  const { db, permissions } = useSession();
  const { ask } = useFeedback();
  const revoke = ({ id, keyCount }: LeaseState): void =>
    ask({
      title: `Revoke lease ${id}?`,
      body: (
        <>
          <p>
            {/* The count is also 0 for a login that may not read the keys. */}
            This deletes the attached keys{keyCount > 0 && ` (currently ${formatCount(keyCount)})`} and
            releases any locks held with the lease.
          </p>
          <p>
            If the lease belongs to a queue worker, its running jobs fail. Each is retried, or moves to the
            dead-letter queue if this was its last attempt. The handlers may keep running.
          </p>
        </>
      ),
      verb: 'Revoke',
      isDestructive: true,
      act: async () => {
        await db.leases.revoke(id);
        return 'Lease revoked.';
      },
    });
  return (
    <Table
      label="Leases"
      rows={leases}
      idOf={({ id }) => String(id)}
      empty={noneListed('leases', { isFirstPage })}
      columns={{
        Lease: ({ id }) => <a href={linkTo('leases', { id: String(id) })}>{String(id)}</a>,
        Owner: ({ principal }) => <EscapedName text={principal} />,
        'Remaining TTL': ({ remainingMs, ttlMs }) => (
          <>
            <progress value={remainingMs} max={ttlMs} aria-hidden="true" /> {formatDuration(remainingMs)} of{' '}
            {formatDuration(ttlMs)}
          </>
        ),
        Keys: ({ keyCount }) => formatCount(keyCount),
        Action: (lease) =>
          permissions.mayRevokeLeaseOf(lease.principal) && (
            <button type="button" class="danger" onClick={() => revoke(lease)}>
              Revoke
            </button>
          ),
      }}
    />
  );
}
