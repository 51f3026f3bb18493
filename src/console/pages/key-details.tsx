/** One key: its value, its history, and what can be done with it. */
import type { VNode } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';

import { formatDuration } from '../../base/format.ts';
import type { Entry, KeyHistory, KeyVersion } from '../../client/exports.ts';
import { parseWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import { formatCount } from '../data/format.ts';
import { LoadingBoundary, useFeedback } from '../parts/feedback.tsx';
import { useLiveQuery, useSession } from '../parts/live.ts';
import { Pager } from '../parts/table.tsx';
import { EscapedName } from '../parts/text.tsx';
import { useRevisionTimes } from '../parts/times.ts';
import { useUnsavedEdit } from '../parts/unsaved-edit.tsx';
import { DiffView, ValueView } from '../parts/value.tsx';
import { linkTo, type PageAddress } from '../store/address.ts';
import { readOptions } from '../store/session.ts';
import { KeyEditor } from './key-editor.tsx';

type Props = Pick<PageAddress, 'params'> & { readonly name: string };

const PAGE_VERSIONS = 10;
/** Versions larger than this are compared only on request. */
const COMPARED_AT_ONCE_BYTES = 16 * 1_024;

export function KeyDetails({ name, params }: Props): VNode {
  const { db, permissions } = useSession();
  const { ask } = useFeedback();
  const { prefix, q, from, tab } = params;
  const list = { prefix, q, from };
  const link = (to?: string): string => linkTo('keys', { ...list, key: name, tab: to });
  const live = useLiveQuery(
    async (signal) => ({ entry: await db.get(name, readOptions(db, signal)) }),
    { watch: name },
    [name],
  );
  const shown = live.value?.entry;
  // An edit stays visible if the user loses the permission to write or read the key.
  const unsaved = useUnsavedEdit();
  const owner = parseWaitQueue(name);
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => heading.current?.focus(), []);
  const remove = ({ modRevision }: Entry): void =>
    ask({
      title: (
        <>
          Delete <EscapedName text={name} />?
        </>
      ),
      body: <p>You can restore the key from its history until the history is compacted.</p>,
      verb: 'Delete',
      isDestructive: true,
      act: async () => {
        await db.delete(name, { ifRevision: modRevision });
        return 'Key deleted.';
      },
    });
  return (
    <>
      <div class="row heading">
        <h2 ref={heading} tabindex={-1}>
          <EscapedName text={name} limit={4_096} />
        </h2>
        {live.value !== undefined && !permissions.mayWrite(name) && <span class="state">Read only</span>}
        {shown !== undefined && tab !== 'edit' && permissions.mayWrite(name) && (
          <>
            <a class="button" href={link('edit')}>
              Edit
            </a>
            <button type="button" class="danger" onClick={() => remove(shown)}>
              Delete
            </button>
          </>
        )}
      </div>
      {owner !== null && (
        <p class="notice warn">
          This key belongs to the {owner.kind} <EscapedName text={owner.name} />. Modifying it can break the{' '}
          {owner.kind}.
        </p>
      )}
      <nav class="tabs" aria-label="Key views">
        <a href={link()} aria-current={tab === 'history' ? undefined : 'page'}>
          Value
        </a>
        <a href={link('history')} aria-current={tab === 'history' ? 'page' : undefined}>
          History
        </a>
      </nav>
      <LoadingBoundary live={live}>
        {({ entry }) => {
          if (tab === 'history') return <History name={name} params={params} current={entry} />;
          if (tab === 'edit' && (permissions.mayWrite(name) || unsaved !== undefined)) {
            return <KeyEditor name={name} entry={entry} list={list} />;
          }
          if (entry !== undefined) {
            return (
              <>
                <Facts entry={entry} />
                <ValueView bytes={entry.valueBytes} />
              </>
            );
          }
          return (
            <p class="empty">
              This key does not exist. See its <a href={link('history')}>history</a>
              {permissions.mayWrite(name) && (
                <>
                  , or <a href={link('edit')}>create it</a>
                </>
              )}
              .
            </p>
          );
        }}
      </LoadingBoundary>
      {unsaved !== undefined && live.value === undefined && live.error !== undefined && (
        <KeyEditor name={name} entry={unsaved.base} list={list} />
      )}
    </>
  );
}

function Facts({ entry }: { readonly entry: Entry }): VNode {
  const { modRevision, version, lease, remainingMs } = entry;
  const [changed] = useRevisionTimes([modRevision]);
  const readAt = useMemo(() => performance.now(), [entry]);
  return (
    <dl class="facts">
      <div>
        <dt>Modified</dt>
        <dd>{changed}</dd>
      </div>
      <div>
        <dt>Revision</dt>
        <dd>{formatCount(modRevision)}</dd>
      </div>
      <div>
        <dt>Version</dt>
        <dd>{formatCount(version)}</dd>
      </div>
      {remainingMs !== undefined && (
        <div>
          <dt>Expires in</dt>
          <dd>{formatDuration(remainingMs - (performance.now() - readAt))}</dd>
        </div>
      )}
      {lease !== 0n && (
        <div>
          <dt>Lease</dt>
          <dd>
            <a href={linkTo('leases', { id: String(lease) })}>{String(lease)}</a>
          </dd>
        </div>
      )}
    </dl>
  );
}

type HistoryProps = Props & { readonly current: Entry | undefined };

function History(props: HistoryProps): VNode {
  const { db } = useSession();
  const { name, params } = props;
  const until = Number(params['until'] ?? 0);
  // The last version of the page is compared with one more.
  const options = { limit: PAGE_VERSIONS + 1, maxRevision: until > 0 ? until : undefined };
  const live = useLiveQuery((signal) => db.history(name, { ...options, signal }), { watch: name }, [
    name,
    until,
  ]);
  return (
    <LoadingBoundary live={live}>{(history) => <Versions {...props} history={history} />}</LoadingBoundary>
  );
}

function Versions({
  name,
  params,
  current,
  history,
}: HistoryProps & { readonly history: KeyHistory }): VNode {
  const { db, permissions } = useSession();
  const { ask } = useFeedback();
  const { versions, compactRevision } = history;
  const page = versions.slice(0, PAGE_VERSIONS);
  const older = versions[PAGE_VERSIONS];
  const times = useRevisionTimes(page.map(({ revision }) => revision));
  const revert = ({ revision, entry }: KeyVersion): void =>
    ask({
      title: (
        <>
          Revert <EscapedName text={name} /> to revision {formatCount(revision)}?
        </>
      ),
      body: (
        <>
          <p>The following change will be saved as a new version.</p>
          <DiffView before={current?.valueBytes} after={entry?.valueBytes} />
        </>
      ),
      verb: 'Revert',
      act: async () => {
        await db.revert(name, revision, { ifRevision: current?.modRevision ?? 0 });
        return `Key reverted to revision ${formatCount(revision)}.`;
      },
    });
  return (
    <>
      {page.length === 0 && <p class="empty">No history for this key.</p>}
      <ol class="versions">
        {page.map((version, index) => {
          const { revision, entry } = version;
          return (
            <li key={revision}>
              <div class="row heading">
                <h3>
                  {entry === undefined ? 'Deleted' : entry.version === 1 ? 'Created' : 'Modified'}{' '}
                  <span class="quiet">
                    {times[index]} · revision {formatCount(revision)}
                  </span>
                </h3>
                {revision === current?.modRevision ? (
                  <span class="state">Current</span>
                ) : (
                  entry !== undefined &&
                  permissions.mayWrite(name) && (
                    <button type="button" onClick={() => revert(version)}>
                      Revert to this version
                    </button>
                  )
                )}
              </div>
              <Change before={versions[index + 1]?.entry} after={entry} />
              {entry !== undefined && <WholeValue bytes={entry.valueBytes} />}
            </li>
          );
        })}
      </ol>
      <Pager
        first={params['until'] === undefined ? null : linkTo('keys', { ...params, until: undefined })}
        next={older === undefined ? null : linkTo('keys', { ...params, until: String(older.revision) })}
      />
      {older === undefined && compactRevision > 1 && (
        <p class="quiet">Changes before revision {formatCount(compactRevision)} were compacted.</p>
      )}
    </>
  );
}

function WholeValue({ bytes }: { readonly bytes: Uint8Array }): VNode {
  const [isShown, setShown] = useState(false);
  return (
    <div>
      <button type="button" class="link" aria-expanded={isShown} onClick={() => setShown(!isShown)}>
        {isShown ? 'Hide' : 'Show'} full value
      </button>
      {isShown && <ValueView bytes={bytes} />}
    </div>
  );
}

function Change({ before, after }: Readonly<Record<'before' | 'after', Entry | undefined>>): VNode {
  const isSmall = [before, after].every((entry) => (entry?.valueBytes.length ?? 0) <= COMPARED_AT_ONCE_BYTES);
  const [isShown, setShown] = useState(isSmall);
  if (isShown) return <DiffView before={before?.valueBytes} after={after?.valueBytes} />;
  return (
    <button type="button" class="link" onClick={() => setShown(true)}>
      Show large diff
    </button>
  );
}
