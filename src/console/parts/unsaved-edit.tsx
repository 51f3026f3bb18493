/** Keeps what the user has typed into the key editor from being lost without a question. */
import { createContext } from 'preact';
import { useContext, useLayoutEffect, useMemo } from 'preact/hooks';

import type { Entry } from '../../client/exports.ts';
import type { ValueDraft } from '../store/drafts.ts';
import { type ConfirmationRequest, useFeedback } from './feedback.tsx';

export interface KeyEdit {
  /** The key as it was when the edit began; undefined if it did not exist. */
  readonly base: Entry | undefined;
  readonly key: string;
  readonly ttl: string;
  readonly draft: ValueDraft;
  /** The saves whose outcome is unknown, oldest first. */
  readonly unconfirmed: readonly SentEdit[];
}

export interface SentEdit extends Pick<KeyEdit, 'key' | 'ttl' | 'draft'> {
  readonly bytes: Uint8Array;
}

/** The changed edit, and the address of its editor. It outlives the editor if the login ends. */
export interface UnsavedEdit {
  current: { readonly href: string; readonly edit: KeyEdit } | null;
}

export const UnsavedEditContext = createContext<UnsavedEdit>({ current: null });

export function discardQuestion(discard: () => void): ConfirmationRequest {
  return {
    title: 'Discard changes?',
    body: <p>Your changes have not been saved.</p>,
    verb: 'Discard',
    rejection: 'Keep editing',
    isDestructive: true,
    act: () => {
      discard();
      return Promise.resolve('');
    },
  };
}

/** Returns the edit that is unsaved at this address. Its editor may be gone, as after a lost login. */
export function useUnsavedEdit(): KeyEdit | undefined {
  const { current } = useContext(UnsavedEditContext);
  return current?.href === location.href ? current.edit : undefined;
}

/**
 * Asks before another address discards a changed edit; null stands for an unchanged one. Returns a function
 * that gives up the edit. That calls `reset`, after which the edit must count as unchanged.
 */
export function useLeaveWarning(edit: KeyEdit | null, reset: () => void): () => void {
  const { ask } = useFeedback();
  const unsaved = useContext(UnsavedEditContext);
  const { href } = location;
  const stop = useMemo(() => new AbortController(), [edit === null, href]);
  const giveUp = (): void => {
    stop.abort();
    unsaved.current = null;
    reset();
  };
  useLayoutEffect(() => {
    unsaved.current = edit && { href, edit };
  }, [edit, href]);
  useLayoutEffect(() => {
    const onLeft = (): void => {
      if (location.href === href) return;
      // Back cannot be prevented. So the editor's address returns before the page is drawn again.
      history.pushState(null, '', href);
      ask(
        discardQuestion(() => {
          giveUp();
          history.back();
        }),
      );
    };
    if (edit !== null) addEventListener('popstate', onLeft, { signal: stop.signal });
    return () => stop.abort();
  }, [stop]);
  return giveUp;
}
