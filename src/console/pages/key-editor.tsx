/** Creates a key, or changes it if it is still as the user has seen it. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

import { compareKeys } from '../../client/arguments/keys.ts';
import { type Entry, type PutOptions, QuorateError } from '../../client/exports.ts';
import { ErrorMessage, useAction, useFeedback } from '../parts/feedback.tsx';
import { useSession } from '../parts/live.ts';
import { EscapedName, hiddenCharactersIn } from '../parts/text.tsx';
import {
  discardQuestion,
  type KeyEdit,
  type SentEdit,
  useLeaveWarning,
  useUnsavedEdit,
} from '../parts/unsaved-edit.tsx';
import { DiffView } from '../parts/value.tsx';
import { ValueField } from '../parts/value-field.tsx';
import { linkTo, type PageAddress } from '../store/address.ts';
import { bytesToDraft, draftToBytes } from '../store/drafts.ts';
import { parseDuration } from '../store/durations.ts';

interface EditorProps {
  /** The key; undefined if the user enters it. */
  readonly name: string | undefined;
  /** The key as it is now; undefined if it does not exist. */
  readonly entry: Entry | undefined;
  /** The parameters of the list beside the editor. */
  readonly list: PageAddress['params'];
}

export function KeyEditor({ name, entry, list }: EditorProps): VNode {
  const { db } = useSession();
  const { ask, tell } = useFeedback();
  const [unchanged] = useState<KeyEdit>(() => ({
    base: entry,
    key: name ?? list['prefix'] ?? '',
    ttl: '',
    draft: bytesToDraft(entry?.valueBytes ?? new Uint8Array()),
    unconfirmed: [],
  }));
  const [edit, setEdit] = useState(useUnsavedEdit() ?? unchanged);
  const change = (fields: Partial<KeyEdit>): void => setEdit((old) => ({ ...old, ...fields }));
  const { base, key, ttl, draft, unconfirmed } = edit;
  const isOutdated = entry?.modRevision !== base?.modRevision;
  const ownSave = findOwnSave(edit, entry);
  const isSaved = edit === unchanged || (ownSave?.draft === draft && ownSave.ttl === ttl);
  const giveUpEdit = useLeaveWarning(isSaved ? null : edit, () => setEdit(unchanged));
  const leaveTo = (shown: string | undefined): void => {
    giveUpEdit();
    location.hash = linkTo('keys', { ...list, key: shown });
  };
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => form.current?.querySelector<HTMLElement>('input, textarea, button')?.focus(), []);
  const save = async (expected: Entry | undefined): Promise<void> => {
    const bytes = draftToBytes(draft);
    // An earlier save may have been applied after all. That is no conflict.
    const current = unconfirmed.length === 0 ? undefined : await db.get(key);
    const applied = findOwnSave(edit, current);
    if (applied?.draft === draft && ttl === '') return;
    const replaced = applied === undefined ? expected : current;
    const options = optionsFor(replaced, ttl.trim());
    // Recorded first, because a lost login closes the editor before the write has an outcome.
    change({ unconfirmed: [...unconfirmed, { key, ttl, draft, bytes }] });
    await db.put(key, bytes, options).catch((cause: unknown) => {
      if (!QuorateError.is(cause) || cause.outcome !== 'not-applied') throw cause;
      setEdit(edit);
      const isTaken = replaced === undefined && cause.code === 'CONFLICT';
      throw isTaken ? new Error('the key already exists', { cause }) : cause;
    });
  };
  const { submit, isRunning, error } = useAction(async (submitter) => {
    await save(submitter === 'overwrite' ? entry : base);
    tell('Key saved.');
    // The user may have gone to another page meanwhile.
    if (form.current !== null) leaveTo(key);
  });
  const isErrorResolved =
    QuorateError.is(error) &&
    error.outcome === 'unknown' &&
    ownSave !== undefined &&
    ownSave === unconfirmed.at(-1);
  const cancel = (): void => (isSaved ? leaveTo(name) : ask(discardQuestion(() => leaveTo(name))));
  return (
    <form ref={form} class="fields" onSubmit={submit}>
      {name === undefined && (
        <label>
          Key
          <input
            required
            autocapitalize="off"
            readOnly={isRunning}
            value={key}
            onInput={(event) => change({ key: event.currentTarget.value })}
          />
        </label>
      )}
      {name === undefined && hiddenCharactersIn(key, 'name').length > 0 && (
        <p class="notice warn">
          The key contains invisible characters: <EscapedName text={key} />
        </p>
      )}
      <ValueField draft={draft} setDraft={(next) => change({ draft: next })} isLocked={isRunning} />
      {((entry?.lease ?? 0n) === 0n || ttl !== '') && (
        <label class="short">
          TTL (such as 30s or 7d; 0 for no expiry)
          <input
            placeholder={entry?.remainingMs === undefined ? 'never' : 'unchanged'}
            readOnly={isRunning}
            value={ttl}
            onInput={(event) => change({ ttl: event.currentTarget.value })}
          />
        </label>
      )}
      {/* Enter in a field presses the first submit button, which must not be the one that overwrites. */}
      <button type="submit" hidden />
      {!isRunning && isOutdated && ownSave === undefined && <Conflict base={base} entry={entry} />}
      {!isRunning && ownSave !== undefined && (
        <p class="notice" role="status">
          The key now has the value that you saved.
        </p>
      )}
      {!isErrorResolved && <ErrorMessage error={error} />}
      <div class="row">
        <button type="submit" class="filled" aria-busy={isRunning}>
          Save
        </button>
        <button type="button" onClick={cancel}>
          Cancel
        </button>
      </div>
    </form>
  );
}

/** Returns the save with an unknown outcome that accounts for the key's current value, if there is one. */
function findOwnSave({ base, key, unconfirmed }: KeyEdit, entry: Entry | undefined): SentEdit | undefined {
  if (entry === undefined || entry.modRevision === base?.modRevision) return undefined;
  return unconfirmed.findLast((sent) => sent.key === key && compareKeys(sent.bytes, entry.valueBytes) === 0);
}

function Conflict({ base, entry }: Readonly<Record<'base' | 'entry', Entry | undefined>>): VNode {
  const lifetime = (base?.lease ?? 0n) === 0n ? base?.remainingMs !== undefined && 'TTL' : 'lease';
  return (
    <div class="notice warn" role="alert">
      {entry === undefined ? (
        <p>
          This key was deleted{lifetime !== false && ' or has expired'} since you started editing.
          {lifetime !== false &&
            ` It would return without its ${lifetime}, so enter a TTL if it should expire.`}
        </p>
      ) : (
        <>
          <p>
            Another client has {base === undefined ? 'created' : 'changed'} this key since you started
            editing:
          </p>
          <DiffView before={base?.valueBytes} after={entry.valueBytes} />
        </>
      )}
      <button type="submit" value="overwrite">
        {entry === undefined ? 'Create it again' : 'Overwrite with my value'}
      </button>
    </div>
  );
}

/** An edit keeps the lease of the version that it replaces, and its expiry unless the user gives a new one. */
function optionsFor(replaced: Entry | undefined, ttl: string): PutOptions {
  const ttlMs = parseDuration('TTL', ttl);
  if (replaced === undefined) return { ifAbsent: true, ttlMs };
  const ifRevision = replaced.modRevision;
  if (replaced.lease === 0n) return ttl === '' ? { ifRevision, keepTtl: true } : { ifRevision, ttlMs };
  if (ttlMs !== undefined) throw new Error('the key has a lease, so it cannot have a TTL; clear that field');
  return { ifRevision, keepLease: true };
}
