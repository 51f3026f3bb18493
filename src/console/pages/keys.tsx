/** The page of keys: the tree or the results of a search on one side, and the chosen key on the other. */
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';

import { formatCount } from '../data/format.ts';
import { LoadingBoundary } from '../parts/feedback.tsx';
import { useLiveQuery, useSession } from '../parts/live.ts';
import { Pager } from '../parts/table.tsx';
import { EscapedName } from '../parts/text.tsx';
import { linkTo, type PageAddress } from '../store/address.ts';
import { findDeletedKeys, listDirectory, MAX_SEARCHED_KEYS, searchKeys } from '../store/key-listing.ts';
import { readOptions } from '../store/session.ts';
import { KeyChanges } from './key-changes.tsx';
import { KeyDetails } from './key-details.tsx';
import { KeyEditor } from './key-editor.tsx';

type Props = Pick<PageAddress, 'params'>;

export function KeysPage({ params }: Props): VNode {
  const { permissions } = useSession();
  const { prefix = '', q = '', from, key, tab } = params;
  const list = { prefix, q, from };
  const isOpen = key !== undefined || tab === 'new' || tab === 'changes';
  return (
    <div class={isOpen ? 'keys open' : 'keys'}>
      <section class="browser" aria-label="Keys">
        <div class="row heading">
          <h2>
            Keys <KeyCount prefix={prefix} />
          </h2>
          <a class="button" href={linkTo('keys', { ...list, tab: 'changes' })}>
            Recent changes
          </a>
          {permissions.mayWriteSomeKey() && (
            <a class="button filled" href={linkTo('keys', { ...list, tab: 'new' })}>
              New key
            </a>
          )}
        </div>
        <SearchForm params={params} />
        <div class="tree" onKeyDown={moveFocus}>
          {q === '' ? (
            <Directory key={`${prefix}\n${from}`} prefix={prefix} params={params} />
          ) : (
            <Matches params={params} />
          )}
        </div>
      </section>
      <section class="details" aria-label="Selected key">
        {isOpen && (
          <a class="back" href={linkTo('keys', list)}>
            ‹ All keys
          </a>
        )}
        {tab === 'new' ? (
          <>
            <h2>New key</h2>
            <KeyEditor name={undefined} entry={undefined} list={list} />
          </>
        ) : tab === 'changes' ? (
          <KeyChanges params={params} />
        ) : key === undefined ? (
          <p class="empty">
            Select a key to view its value and history.
            <br />
            To find a deleted key, open Recent changes or search for its full name.
          </p>
        ) : (
          <KeyDetails key={key} name={key} params={params} />
        )}
      </section>
    </div>
  );
}

function KeyCount({ prefix }: { readonly prefix: string }): VNode {
  const { db } = useSession();
  const { value } = useLiveQuery(
    (signal) => db.count({ prefix, includeInternal: true }, readOptions(db, signal)),
    { watch: { prefix } },
    [prefix],
  );
  return <span class="quiet">{value !== undefined && formatCount(value)}</span>;
}

function SearchForm({ params }: Props): VNode {
  const [q, setQ] = useState(params['q'] ?? '');
  const [prefix, setPrefix] = useState(params['prefix'] ?? '');
  useEffect(() => {
    setQ(params['q'] ?? '');
    setPrefix(params['prefix'] ?? '');
  }, [params['q'], params['prefix']]);
  const submit = (event: Event): void => {
    event.preventDefault();
    location.hash = linkTo('keys', { prefix, q });
  };
  return (
    <form class="row search" role="search" onSubmit={submit}>
      <input
        id="search"
        type="search"
        aria-label="Search keys"
        placeholder="Search keys"
        autocapitalize="off"
        value={q}
        onInput={(event) => setQ(event.currentTarget.value)}
      />
      <input
        id="prefix"
        aria-label="Prefix"
        placeholder="Prefix"
        autocapitalize="off"
        value={prefix}
        onInput={(event) => setPrefix(event.currentTarget.value)}
      />
      <button type="submit">Search</button>
    </form>
  );
}

/** Lets the arrow keys move through the tree, and open and close its directories. */
function moveFocus(event: KeyboardEvent): void {
  const { currentTarget: tree, target, key } = event;
  if (!(tree instanceof HTMLElement && target instanceof HTMLElement) || event.altKey) return;
  const rows = [...tree.querySelectorAll<HTMLElement>('a, button')];
  if (key === 'ArrowDown' || key === 'ArrowUp') {
    rows[rows.indexOf(target) + (key === 'ArrowUp' ? -1 : 1)]?.focus();
  } else if (key === 'ArrowRight' && target.ariaExpanded === 'false') {
    target.click();
  } else if (key === 'ArrowLeft' && target.ariaExpanded === 'true') {
    target.click();
  } else {
    return;
  }
  event.preventDefault();
}

/**
 * One page of a directory. The next page of an inner directory makes that directory the root, so that it has
 * an address.
 */
function Directory({ prefix, params }: Props & { readonly prefix: string }): VNode {
  const { db } = useSession();
  const isRoot = prefix === (params['prefix'] ?? '');
  const from = isRoot ? (params['from'] ?? '') : '';
  const live = useLiveQuery(
    (signal) => listDirectory(db, { prefix, from }, readOptions(db, signal)),
    { watch: { prefix } },
    [prefix, from],
  );
  const nameAt = prefix.lastIndexOf('/') + 1;
  const parent = prefix.slice(0, prefix.slice(0, -1).lastIndexOf('/') + 1);
  return (
    <>
      {isRoot && prefix !== '' && (
        <a class="item" href={linkTo('keys', { prefix: parent })}>
          ↑ Up to {parent === '' ? 'all keys' : <EscapedName text={parent} />}
        </a>
      )}
      <LoadingBoundary live={live} subject="key">
        {({ items, next }) => (
          <>
            {items.length === 0 && <p class="empty">No keys.</p>}
            <ul>
              {items.map(({ type, path }) =>
                type === 'key' ? (
                  <KeyRow key={path} path={path} label={path.slice(nameAt) || path} params={params} />
                ) : (
                  <DirectoryRow key={path} path={path} label={path.slice(nameAt)} params={params} />
                ),
              )}
            </ul>
            <Pager
              first={from === '' ? null : linkTo('keys', { prefix })}
              next={next && linkTo('keys', { prefix, from: next })}
            />
          </>
        )}
      </LoadingBoundary>
    </>
  );
}

type RowProps = Props & Readonly<Record<'path' | 'label', string>>;

/** Directories open by themselves down to the chosen key, but no deeper than this: each needs a watch. */
const MAX_OPENED_DEPTH = 12;

function DirectoryRow({ path, label, params }: RowProps): VNode {
  const hasChosen = params['key']?.startsWith(path) === true && path.split('/').length <= MAX_OPENED_DEPTH;
  const [isOpen, setOpen] = useState(hasChosen);
  useEffect(() => setOpen((old) => old || hasChosen), [hasChosen]);
  return (
    <li>
      <button type="button" class="item directory" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        <EscapedName text={label} />
      </button>
      {isOpen && (
        <div class="inner">
          <Directory prefix={path} params={params} />
        </div>
      )}
    </li>
  );
}

function KeyRow({ path, label, params }: RowProps): VNode {
  const { prefix, q, from, key } = params;
  return (
    <li>
      <a class="item key" href={linkTo('keys', { prefix, q, from, key: path })} aria-current={key === path}>
        <EscapedName text={label} />
      </a>
    </li>
  );
}

function Matches({ params }: Props): VNode {
  const { db } = useSession();
  const { prefix = '', q = '', from = '' } = params;
  const live = useLiveQuery(
    async (signal) => {
      const [listing, deleted] = await Promise.all([
        searchKeys(db, { prefix, from }, q, readOptions(db, signal)),
        db.status().available ? findDeletedKeys(db, prefix, q, signal) : [],
      ]);
      return { ...listing, deleted };
    },
    { watch: { prefix } },
    [prefix, from, q],
  );
  return (
    <LoadingBoundary live={live} subject="key">
      {({ items, next, deleted }) => (
        <>
          {items.length === 0 && (
            <p class="empty">
              {next === null
                ? 'No matching keys.'
                : `No matches in the ${formatCount(MAX_SEARCHED_KEYS)} keys searched. Go to the next page to continue searching.`}
            </p>
          )}
          <ul>
            {items.map(({ path }) => (
              <KeyRow key={path} path={path} label={path} params={params} />
            ))}
          </ul>
          <Pager
            first={from === '' ? null : linkTo('keys', { prefix, q })}
            next={next && linkTo('keys', { prefix, q, from: next })}
          />
          {deleted.map((key) => (
            <p key={key} class="pager">
              <a href={linkTo('keys', { prefix, q, key, tab: 'history' })}>
                View history of deleted key <EscapedName text={key} />
              </a>
            </p>
          ))}
        </>
      )}
    </LoadingBoundary>
  );
}
