/** Shows the progress and the failure of reads and of actions. */
import { type ComponentChildren, createContext, type VNode } from 'preact';
import { useContext, useLayoutEffect, useRef, useState } from 'preact/hooks';

import { QuorateError } from '../../client/exports.ts';
import { formatCount } from '../data/format.ts';
import type { ListingKind } from '../store/permissions.ts';
import { type LiveQueryResult, useSession } from './live.ts';
import { EscapedName } from './text.tsx';

export function ErrorMessage({ error }: { readonly error: unknown }): VNode | null {
  if (error === undefined) return null;
  return (
    <p class="notice bad" role="alert">
      <EscapedName text={describe(error)} limit={1_000} />
    </p>
  );
}

function describe(error: unknown): string {
  const message = error instanceof Error ? error.message : 'unknown error';
  if (!QuorateError.is(error)) return `Request failed: ${message}`;
  if (error.outcome === 'unknown') return `Outcome unknown: ${message}`;
  if (error.code === 'CONFLICT') {
    return 'Write conflict: the key was modified, created or deleted meanwhile. Nothing was written.';
  }
  if (error.code === 'COMPACTED') return `This version was compacted: ${message}`;
  if (error.code === 'PERMISSION_DENIED') return `Permission denied: ${message}`;
  return `Request failed: ${message}`;
}

/** Renders the value once it is loaded. If a later load fails, the old value stays below the error. */
export function LoadingBoundary<T>({
  live,
  subject,
  children,
}: {
  readonly live: LiveQueryResult<T>;
  /** What the value lists. A login that may not list it all is offered the parts that it may. */
  readonly subject?: ListingKind;
  readonly children: (value: T) => ComponentChildren;
}): VNode {
  if (subject !== undefined && QuorateError.is(live.error) && live.error.code === 'PERMISSION_DENIED') {
    return <ReadableParts subject={subject} />;
  }
  return (
    <>
      <ErrorMessage error={live.error} />
      {live.value === undefined
        ? live.error === undefined && <p class="empty">Loading…</p>
        : children(live.value)}
    </>
  );
}

function ReadableParts({ subject }: { readonly subject: ListingKind }): VNode {
  const parts = useSession().permissions.readableParts(subject);
  if (parts.length === 0) return <p class="empty">You do not have permission to list these {subject}s.</p>;
  return (
    <>
      <p class="quiet">You have permission to read only these {subject}s:</p>
      <ul>
        {parts.map(({ label, link }) => (
          <li key={label}>
            {link === null ? (
              <EscapedName text={label} />
            ) : (
              <a class="item" href={link}>
                <EscapedName text={label} />
              </a>
            )}
          </li>
        ))}
      </ul>
    </>
  );
}

interface Action {
  readonly isRunning: boolean;
  readonly error: unknown;
  /** Handles the submission of a form. */
  readonly submit: (event: SubmitEvent) => void;
}

/** `act` gets the `value` of the button that has submitted the form. */
export function useAction(act: (submitter: string) => Promise<void>): Action {
  const [state, setState] = useState<Omit<Action, 'submit'>>({ isRunning: false, error: undefined });
  const { tell } = useFeedback();
  const isShown = useRef(true);
  useLayoutEffect(() => () => void (isShown.current = false), []);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    if (state.isRunning) return;
    // The report of an earlier success could be taken for that of this action.
    tell('');
    setState({ isRunning: true, error: undefined });
    act(event.submitter?.getAttribute('value') ?? '').then(
      () => setState({ isRunning: false, error: undefined }),
      // Leaving the form does not stop the action.
      (error: unknown) => (isShown.current ? setState({ isRunning: false, error }) : tell(describe(error))),
    );
  };
  return { ...state, submit };
}

/** An action that the user must confirm. It keeps the data that was shown when the user chose it. */
export interface ConfirmationRequest {
  readonly title: ComponentChildren;
  readonly body: ComponentChildren;
  readonly verb: string;
  /** The text of the button that does nothing, where `Cancel` could be misunderstood. */
  readonly rejection?: string;
  readonly isDestructive?: boolean;
  /** Resolves with the sentence that reports the success. */
  readonly act: (showProgress: (progress: Progress) => void) => Promise<string>;
}

interface Progress {
  readonly done: number;
  readonly total: number;
}

interface Feedback {
  readonly ask: (question: ConfirmationRequest) => void;
  readonly tell: (sentence: string) => void;
}

const FeedbackContext = createContext<Feedback>({ ask: () => {}, tell: () => {} });

export function useFeedback(): Feedback {
  return useContext(FeedbackContext);
}

/** Gives its children the dialog for questions, and the line that reports a success. */
export function FeedbackArea({ children }: { readonly children: ComponentChildren }): VNode {
  const [question, ask] = useState<ConfirmationRequest | null>(null);
  const [told, setTold] = useState({ sentence: '', count: 0 });
  const [feedback] = useState<Feedback>({
    ask,
    tell: (sentence) => setTold(({ count }) => ({ sentence, count: count + 1 })),
  });
  return (
    <FeedbackContext.Provider value={feedback}>
      {children}
      {question !== null && <Confirmation question={question} onClose={() => ask(null)} />}
      <div role="status">
        {told.sentence !== '' && (
          <p key={told.count} class="toast">
            {told.sentence}
          </p>
        )}
      </div>
    </FeedbackContext.Provider>
  );
}

function Confirmation({
  question,
  onClose,
}: {
  readonly question: ConfirmationRequest;
  readonly onClose: () => void;
}): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const { tell } = useFeedback();
  const [progress, setProgress] = useState<Progress | null>(null);
  const mayBeApplied = useRef(false);
  const { submit, isRunning, error } = useAction(async () => {
    setProgress(null);
    tell(await question.act(setProgress));
    dialog.current?.close();
  });
  const isUnknown = QuorateError.is(error) && error.outcome === 'unknown';
  mayBeApplied.current ||= isUnknown;
  useLayoutEffect(() => {
    dialog.current?.showModal();
    const { href } = location;
    // An editor with unsaved changes restores its address and then asks, so that question must stay.
    const closeIfLeft = (): void => {
      if (location.href !== href) dialog.current?.close();
    };
    addEventListener('hashchange', closeIfLeft);
    return () => removeEventListener('hashchange', closeIfLeft);
  }, []);
  return (
    <dialog ref={dialog} onClose={onClose} aria-labelledby="question">
      <form onSubmit={submit}>
        <h2 id="question">{question.title}</h2>
        <fieldset disabled={isRunning}>{question.body}</fieldset>
        {isRunning && progress !== null && (
          <p class="row">
            <progress value={progress.done} max={progress.total} aria-hidden="true" />
            {formatCount(progress.done)} of {formatCount(progress.total)}
          </p>
        )}
        <ErrorMessage error={error} />
        {mayBeApplied.current && error !== undefined && !isUnknown && (
          <p class="notice warn">An earlier attempt may have taken effect.</p>
        )}
        <div class="row end">
          <button type="button" autofocus onClick={() => dialog.current?.close()}>
            {isRunning ? 'Close' : (question.rejection ?? 'Cancel')}
          </button>
          <button
            type="submit"
            class={question.isDestructive === true ? 'danger filled' : 'filled'}
            aria-busy={isRunning}
          >
            {question.verb}
          </button>
        </div>
      </form>
    </dialog>
  );
}
