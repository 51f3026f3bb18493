/**
 * The latest changes below a prefix. They lead to keys that were deleted, or whose names the user does not
 * know.
 */
import type { VNode } from 'preact';

import { hiddenRangesOf } from '../../client/arguments/internal-keys.ts';
import { rangeBoundBytes } from '../../client/arguments/keys.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';
import { formatCount } from '../data/format.ts';
import { LoadingBoundary } from '../parts/feedback.tsx';
import { useLiveQuery, useSession } from '../parts/live.ts';
import { Pager, Table } from '../parts/table.tsx';
import { EscapedName } from '../parts/text.tsx';
import { useRevisionTimes } from '../parts/times.ts';
import { linkTo, type PageAddress } from '../store/address.ts';
import { type RecentChange, readRecentChanges } from '../store/recent-changes.ts';

export function KeyChanges({ params }: Pick<PageAddress, 'params'>): VNode {
  const { db } = useSession();
  const { prefix = '' } = params;
  const until = Number(params['until'] ?? 0);
  const skip = Number(params['skip'] ?? 0);
  const includeInternal = params['internal'] === 'true';
  const toggleInternal = (): void => {
    // The number of listed changes is valid only for the same set of keys.
    location.hash = linkTo('keys', {
      ...params,
      skip: undefined,
      internal: includeInternal ? undefined : 'true',
    });
  };
  const live = useLiveQuery(
    (signal) => readRecentChanges(db, { prefix, until, skip, includeInternal }, signal),
    { watch: { prefix } },
    [prefix, until, skip, String(includeInternal)],
  );
  return (
    <>
      <div class="row heading">
        <h2>Recent changes</h2>
        {hiddenRangesOf(prefixRange(rangeBoundBytes(prefix))).length > 0 && (
          <label class="check">
            <input type="checkbox" checked={includeInternal} onChange={toggleInternal} />
            Show internal keys
          </label>
        )}
      </div>
      <LoadingBoundary live={live} subject="key">
        {({ changes, from, next }) => (
          <>
            <Changes changes={changes} prefix={prefix} />
            <p class="quiet">Since revision {formatCount(from)}.</p>
            <Pager
              first={until > 0 ? linkTo('keys', { ...params, until: undefined, skip: undefined }) : null}
              next={next && linkTo('keys', { ...params, until: String(next.until), skip: String(next.skip) })}
            />
          </>
        )}
      </LoadingBoundary>
    </>
  );
}

function Changes({
  changes,
  prefix,
}: {
  readonly changes: readonly RecentChange[];
  readonly prefix: string;
}): VNode {
  const times = useRevisionTimes(changes.map(({ revision }) => revision));
  return (
    <Table
      label="Recent changes"
      rows={changes.map((change, index) => ({ ...change, time: times[index] }))}
      idOf={({ revision, key }) => `${revision} ${key}`}
      empty="No changes in this revision range."
      columns={{
        Key: ({ key }) => (
          <a href={linkTo('keys', { prefix, key, tab: 'history' })}>
            <EscapedName text={key} />
          </a>
        ),
        Change: ({ type }) => type,
        Time: ({ time }) => <span class="quiet">{time}</span>,
      }}
    />
  );
}
