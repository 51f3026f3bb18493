/** Keeps the data of a view current. */
import { createContext } from 'preact';
import { useContext, useEffect, useState } from 'preact/hooks';

import { globalTimers, sleep } from '../../base/wait.ts';
import { type Db, QuorateError, type Range } from '../../client/exports.ts';
import type { ConsoleSession } from '../store/session.ts';

export const SessionContext = createContext<ConsoleSession | null>(null);

export function useSession(): ConsoleSession {
  const session = useContext(SessionContext);
  if (session === null) throw new Error('a view was rendered without a session');
  return session;
}

/**
 * The latest result, and the error of the latest attempt. Both are missing until the first attempt has
 * finished.
 */
export interface LiveQueryResult<T> {
  readonly value?: T | undefined;
  readonly error?: unknown;
}

/** When to load again: after a change of these keys, or every two seconds. */
type Trigger = { readonly watch: string | Range } | 'poll';

const POLL_MS = 2_000;
const MIN_PAUSE_MS = 300;
/**
 * After a load, a view pauses this many times as long as the load took. That bounds its share of a node's
 * time.
 */
const PAUSE_FACTOR = 4;

/**
 * Loads a value now, after each trigger, and when the permissions change. `inputs` are the values that `load`
 * and `trigger` depend on.
 */
export function useLiveQuery<T>(
  load: (signal: AbortSignal) => Promise<T>,
  trigger: Trigger,
  inputs: readonly (string | number)[],
): LiveQueryResult<T> {
  const { db, permissions } = useSession();
  const id = JSON.stringify(inputs);
  const [state, setState] = useState<LiveQueryResult<T> & { readonly id: string }>({ id });
  useEffect(() => {
    const stop = new AbortController();
    const report = (live: LiveQueryResult<T>): void => {
      if (!stop.signal.aborted) {
        setState((old) => ({ ...(old.id === id ? old : {}), error: undefined, ...live, id }));
      }
    };
    void follow(db, { load, trigger, report }, stop.signal);
    return () => stop.abort();
  }, [db, id, permissions.fingerprint]);
  return state.id === id ? state : {};
}

interface Follower<T> {
  readonly load: (signal: AbortSignal) => Promise<T>;
  readonly trigger: Trigger;
  readonly report: (live: LiveQueryResult<T>) => void;
}

async function follow<T>(db: Db, { load, trigger, report }: Follower<T>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const round = new AbortController();
    // The watch begins before the load, so that no change is missed.
    const { changed } =
      trigger === 'poll'
        ? { changed: sleep(globalTimers, POLL_MS) }
        : await nextChange(db, trigger.watch, AbortSignal.any([signal, round.signal]));
    const beganMs = performance.now();
    try {
      report({ value: await load(signal) });
      await Promise.all([
        changed,
        sleep(globalTimers, Math.max(MIN_PAUSE_MS, PAUSE_FACTOR * (performance.now() - beganMs))),
      ]);
    } catch (error) {
      round.abort();
      // Each further rejection would be recorded in the audit log.
      if (QuorateError.is(error) && error.code === 'PERMISSION_DENIED') {
        return report({ error, value: undefined });
      }
      report({ error });
      await sleep(globalTimers, POLL_MS);
    }
    while (document.hidden && !signal.aborted) await sleep(globalTimers, MIN_PAUSE_MS);
  }
}

/**
 * Starts a watch that ends at its first change, so that a busy range does not flood the page. Where no watch
 * is possible, as without a leader, `changed` resolves after a pause.
 */
async function nextChange(
  db: Db,
  keys: string | Range,
  signal: AbortSignal,
): Promise<{ readonly changed: Promise<unknown> }> {
  const target = typeof keys === 'string' ? keys : { ...keys, includeInternal: true };
  try {
    // Without a leader the watch cannot start, and the view must not wait long for that.
    const watch = db.watch(target, { signal, timeoutMs: db.status().available ? POLL_MS : MIN_PAUSE_MS });
    await watch.started();
    const first = watch[Symbol.asyncIterator]().next();
    return { changed: first.catch(() => sleep(globalTimers, POLL_MS)).finally(() => watch.close()) };
  } catch {
    return { changed: sleep(globalTimers, POLL_MS) };
  }
}
