/** The buttons that act on a whole queue. */
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';

import { formatCount } from '../data/format.ts';
import { useFeedback } from '../parts/feedback.tsx';
import { useSession } from '../parts/live.ts';
import { EscapedName } from '../parts/text.tsx';
import { ValueField } from '../parts/value-field.tsx';
import { draftToBytes, emptyDraft, type ValueDraft } from '../store/drafts.ts';
import { parseDuration } from '../store/durations.ts';
import { describePush, newDeduplication } from '../store/jobs.ts';

export interface OfQueue {
  readonly queue: string;
}

const PAUSE_ACTIONS = {
  pause: {
    verb: 'Pause',
    effect: 'Workers will get no jobs until the queue is resumed. Running jobs finish, and new jobs wait.',
    done: 'Queue paused.',
  },
  resume: { verb: 'Resume', effect: 'Workers will start the waiting jobs.', done: 'Queue resumed.' },
} as const;

export function PauseButton({ queue, method }: OfQueue & { readonly method: 'pause' | 'resume' }): VNode {
  const { db } = useSession();
  const { ask } = useFeedback();
  const { verb, effect, done } = PAUSE_ACTIONS[method];
  const onClick = (): void =>
    ask({
      title: (
        <>
          {verb} the queue <EscapedName text={queue} />?
        </>
      ),
      body: <p>{effect}</p>,
      verb,
      act: async () => {
        await db.queue(queue)[method]();
        return done;
      },
    });
  return (
    <button type="button" class={method === 'resume' ? 'filled' : ''} onClick={onClick}>
      {verb}
    </button>
  );
}

export function RetryAllButton({ queue, count }: OfQueue & { readonly count: number }): VNode {
  const { db } = useSession();
  const { ask } = useFeedback();
  const onClick = (): void =>
    ask({
      title: 'Retry all dead-letter jobs?',
      body: (
        <p>
          The dead-letter jobs of <EscapedName text={queue} /> (currently {formatCount(count)}) will be
          requeued.
        </p>
      ),
      verb: 'Retry all',
      act: async (showProgress) => {
        const onProgress = (done: number): void => showProgress({ done, total: Math.max(done, count) });
        const retried = await db.queue(queue).retryDeadLetters({ onProgress });
        return `Requeued ${formatCount(retried)} ${retried === 1 ? 'job' : 'jobs'}.`;
      },
    });
  return (
    <button type="button" onClick={onClick}>
      Retry all
    </button>
  );
}

interface NewJob {
  readonly draft: ValueDraft;
  readonly type: string;
  readonly delay: string;
}

export function AddJobButton({ queue }: OfQueue): VNode {
  const { db } = useSession();
  const { ask } = useFeedback();
  const onClick = (): void => {
    let job: NewJob = { draft: emptyDraft(), type: '', delay: '' };
    const once = newDeduplication();
    ask({
      title: (
        <>
          Add a job to <EscapedName text={queue} />
        </>
      ),
      body: <NewJobFields initial={job} onChange={(changed) => (job = changed)} />,
      verb: 'Add job',
      act: async () => {
        const options = { type: job.type.trim() || undefined, delayMs: parseDuration('delay', job.delay) };
        const value = draftToBytes(job.draft);
        if (value.length === 0) {
          throw new Error('the value is empty: enter the payload that the workers expect');
        }
        return describePush(await db.queue(queue).push(value, { ...options, ...once }));
      },
    });
  };
  return (
    <button type="button" onClick={onClick}>
      Add job
    </button>
  );
}

function NewJobFields({
  initial,
  onChange,
}: {
  readonly initial: NewJob;
  readonly onChange: (job: NewJob) => void;
}): VNode {
  const [job, setJob] = useState(initial);
  const change = (fields: Partial<NewJob>): void => setJob((old) => ({ ...old, ...fields }));
  useLayoutEffect(() => onChange(job), [job]);
  const fields = useRef<HTMLDivElement>(null);
  useEffect(() => fields.current?.querySelector('textarea')?.focus(), []);
  return (
    <div ref={fields} class="fields">
      <ValueField draft={job.draft} setDraft={(draft) => change({ draft })} isLocked={false} />
      <div class="row">
        <label>
          Type
          <input
            placeholder="none"
            autocapitalize="off"
            onInput={(event) => change({ type: event.currentTarget.value })}
          />
        </label>
        <label>
          Delay (such as 30s or 2h)
          <input
            placeholder="none"
            autocapitalize="off"
            onInput={(event) => change({ delay: event.currentTarget.value })}
          />
        </label>
      </div>
    </div>
  );
}
