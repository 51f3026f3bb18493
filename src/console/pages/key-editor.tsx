/** Creates a key, or changes it if it is still as it was when the editor opened. */
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';

import { formatSize } from '../../base/format.ts';
import { parseQuantity } from '../../base/units.ts';
import { type Entry, type PutOptions, QuorateError } from '../../client/exports.ts';
import { ErrorMessage, useAction, useFeedback } from '../parts/feedback.tsx';
import { useSession } from '../parts/live.ts';
import { DiffView } from '../parts/value.tsx';
import { linkTo, type PageAddress } from '../store/address.ts';
import { bytesToDraft, draftToBytes, isJson, type ValueDraft } from '../store/values.ts';

interface EditorProps {
  readonly name: string;
  /** The key as it is now; undefined if it does not exist. */
  readonly entry: Entry | undefined;
  /** The parameters of the list beside the editor. */
  readonly list: PageAddress['params'];
}

export function KeyEditor({ name, entry, list }: EditorProps): VNode {
  const { db } = useSession();
  const { tell } = useFeedback();
  const [base, setBase] = useState(entry);
  const [key, setKey] = useState(name);
  const [ttl, setTtl] = useState('');
  const [draft, setDraft] = useState(() => bytesToDraft(entry?.valueBytes ?? new Uint8Array()));
  const firstDraft = useRef(draft);
  const allowLeaving = useLeaveWarning({ isChanged: draft !== firstDraft.current });
  const leaveTo = (shown: string | undefined): void => {
    allowLeaving();
    location.hash = linkTo('keys', { ...list, key: shown });
  };
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => form.current?.querySelector<HTMLElement>('input, textarea')?.focus(), []);
  const { submit, isRunning, error } = useAction(async () => {
    await db.put(key, draftToBytes(draft), optionsFor(base, ttl)).catch((cause: unknown) => {
      const isTaken = base === undefined && QuorateError.is(cause) && cause.code === 'CONFLICT';
      throw isTaken ? new Error('the key already exists', { cause }) : cause;
    });
    tell('Key saved.');
    leaveTo(key);
  });
  const load = async (file: File | undefined): Promise<void> => {
    if (file !== undefined) setDraft(bytesToDraft(new Uint8Array(await file.arrayBuffer())));
  };
  return (
    <form ref={form} class="fields" onSubmit={submit}>
      {base === undefined && (
        <label>
          Key
          <input
            required
            autocapitalize="off"
            value={key}
            onInput={(event) => setKey(event.currentTarget.value)}
          />
        </label>
      )}
      <DraftField draft={draft} setDraft={setDraft} />
      <div class="row">
        <label>
          Or upload a file
          <input type="file" onChange={(event) => void load(event.currentTarget.files?.[0])} />
        </label>
        {(base?.lease ?? 0n) === 0n && (
          <label>
            TTL (such as 30s or 7d; 0 for no expiry)
            <input
              placeholder={base?.remainingMs === undefined ? 'never' : 'unchanged'}
              onInput={(event) => setTtl(event.currentTarget.value)}
            />
          </label>
        )}
      </div>
      {!isRunning && entry?.modRevision !== base?.modRevision && (
        <div class="notice warn" role="alert">
          <p>Another client has changed this key since you started editing:</p>
          <DiffView before={base?.valueBytes} after={entry?.valueBytes} />
          <button type="button" onClick={() => setBase(entry)}>
            Overwrite with my value
          </button>
        </div>
      )}
      <ErrorMessage error={error} />
      <div class="row">
        <button type="submit" class="filled" aria-busy={isRunning}>
          Save
        </button>
        <button type="button" onClick={() => leaveTo(base?.key)}>
          Cancel
        </button>
      </div>
    </form>
  );
}

/**
 * Asks before another address or a reload discards a changed value. Returns a function that removes the
 * prompt.
 */
function useLeaveWarning({ isChanged }: { readonly isChanged: boolean }): () => void {
  const { ask } = useFeedback();
  const { href } = location;
  const stop = useMemo(() => new AbortController(), [isChanged, href]);
  useLayoutEffect(() => {
    const act = (): Promise<string> => {
      stop.abort();
      history.back();
      return Promise.resolve('');
    };
    const onLeft = (): void => {
      if (location.href === href) return;
      // Back cannot be prevented. So the editor's address returns before the page is drawn again.
      history.pushState(null, '', href);
      ask({
        title: 'Discard changes?',
        body: <p>Your changes have not been saved.</p>,
        verb: 'Discard',
        isDestructive: true,
        act,
      });
    };
    if (isChanged) {
      addEventListener('popstate', onLeft, { signal: stop.signal });
      addEventListener('beforeunload', (event) => event.preventDefault(), { signal: stop.signal });
    }
    return () => stop.abort();
  }, [stop]);
  return () => stop.abort();
}

/** An edit keeps the key's lease, and its expiry unless the user gives a new one. */
function optionsFor(base: Entry | undefined, ttl: string): PutOptions {
  const ttlMs = ttl === '' || ttl === '0' ? undefined : parseQuantity('duration', ttl);
  if (Number.isNaN(ttlMs)) {
    throw new QuorateError(
      'INVALID_ARGUMENT',
      `invalid TTL "${ttl}": it must be a duration such as 30s or 7d`,
    );
  }
  if (base === undefined) return { ifAbsent: true, ttlMs };
  const ifRevision = base.modRevision;
  if (base.lease !== 0n) return { ifRevision, keepLease: true };
  return ttl === '' ? { ifRevision, keepTtl: true } : { ifRevision, ttlMs };
}

function DraftField({
  draft,
  setDraft,
}: {
  readonly draft: ValueDraft;
  readonly setDraft: (draft: ValueDraft) => void;
}): VNode {
  if (draft.format === 'file') {
    return (
      <p class="notice">
        This value is too large to edit ({formatSize(draft.bytes.length)}). Upload a file to replace it.
      </p>
    );
  }
  const { format, text } = draft;
  return (
    <>
      <label>
        {format === 'text' ? 'Value' : 'Value (Base64)'}
        <textarea
          rows={10}
          spellcheck={false}
          value={text}
          onInput={(event) => setDraft({ format, text: event.currentTarget.value })}
        />
      </label>
      {/^\s*[[{]/u.test(text) && (
        <p class="quiet">
          {isJson(text) ? '✓ Valid JSON' : '✕ Invalid JSON. The value will be saved as is.'}
        </p>
      )}
    </>
  );
}
