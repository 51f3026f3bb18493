/** The console's entry point: the login, the navigation, and the page that the address names. */
import { type FunctionComponent, render, type VNode } from 'preact';
import { useContext, useEffect, useReducer, useRef, useState } from 'preact/hooks';

import { summarizeHealth } from './data/health-summary.ts';
import type { LoginCredentials } from './data/node-http-client.ts';
import { ClientsPage } from './pages/clients.tsx';
import { HealthPage } from './pages/health.tsx';
import { KeysPage } from './pages/keys.tsx';
import { LeasesPage } from './pages/leases.tsx';
import { LocksPage } from './pages/locks.tsx';
import { LoginForm } from './pages/login.tsx';
import { QueuesPage } from './pages/queues.tsx';
import { FeedbackArea, useFeedback } from './parts/feedback.tsx';
import { SessionContext, useLiveQuery } from './parts/live.ts';
import { OutageNotice } from './parts/outage-notice.tsx';
import { EscapedName } from './parts/text.tsx';
import { discardQuestion, type UnsavedEdit, UnsavedEditContext } from './parts/unsaved-edit.tsx';
import { findMalformedParameter, linkTo, type PageAddress, parseAddress } from './store/address.ts';
import { type ConsoleSession, isLoginRejected, openSession, refreshPermissions } from './store/session.ts';
import { StatusIcon } from './views/summary-view.tsx';

const PAGES: readonly {
  readonly path: string;
  readonly title: string;
  readonly View: FunctionComponent<Pick<PageAddress, 'params'>>;
}[] = [
  { path: '', title: 'Health', View: HealthPage },
  { path: 'keys', title: 'Keys', View: KeysPage },
  { path: 'locks', title: 'Locks', View: LocksPage },
  { path: 'queues', title: 'Queues', View: QueuesPage },
  { path: 'leases', title: 'Leases', View: LeasesPage },
  { path: 'clients', title: 'Clients', View: ClientsPage },
];

/** `ended`: the cluster no longer accepts the login that the page had. */
type LoginState = ConsoleSession | 'opening' | 'needsLogin' | 'ended';

function Console(): VNode | null {
  const [session, setSession] = useState<LoginState>('opening');
  const unsaved = useRef<UnsavedEdit['current']>(null);
  /** The user to whom the unsaved edit belongs; null if the cluster has needed no login so far. */
  const lastUser = useRef<string | null>(null);
  const end = (ended: ConsoleSession | null): void =>
    setSession((current) => {
      // A late response must not end the next login.
      if (ended === null || current !== ended) return current;
      // The user of a client certificate may have become known only after the session opened.
      lastUser.current = ended.permissions.user ?? lastUser.current;
      return ended.permissions.user === null ? 'needsLogin' : 'ended';
    });
  const logIn = async (login: LoginCredentials | null): Promise<boolean> => {
    const opened: ConsoleSession | null = await openSession(login, () => end(opened));
    setSession(opened ?? 'needsLogin');
    if (opened === null) return false;
    // One user does not get to see the draft of another.
    if (lastUser.current !== null && lastUser.current !== opened.permissions.user) unsaved.current = null;
    lastUser.current = opened.permissions.user;
    return true;
  };
  const logOut = (): void => {
    unsaved.current = null;
    setSession('needsLogin');
  };
  useEffect(() => {
    addEventListener('beforeunload', (event) => {
      if (unsaved.current !== null) event.preventDefault();
    });
    void logIn(null);
  }, []);
  if (session === 'opening') return null;
  if (typeof session === 'string') return <LoginForm logIn={logIn} hasEnded={session === 'ended'} />;
  return (
    <SessionContext.Provider value={session}>
      <UnsavedEditContext.Provider value={unsaved}>
        <FeedbackArea>
          <Frame session={session} logOut={logOut} onEnded={() => end(session)} />
        </FeedbackArea>
      </UnsavedEditContext.Provider>
    </SessionContext.Provider>
  );
}

function Frame({
  session,
  logOut,
  onEnded,
}: {
  readonly session: ConsoleSession;
  readonly logOut: () => void;
  readonly onEnded: () => void;
}): VNode {
  const { db, health, login, permissions } = session;
  const { ask } = useFeedback();
  const unsaved = useContext(UnsavedEditContext);
  const [, redraw] = useReducer<number, void>((count) => count + 1, 0);
  const [hasService, setHasService] = useState(true);
  useEffect(() => {
    const changed = (): void => (isLoginRejected(session) ? onEnded() : redraw());
    const stopPolling = health.start(changed);
    const stopListening = db.onServiceChange(({ available }) => setHasService(available));
    addEventListener('hashchange', changed);
    return () => {
      stopPolling();
      stopListening();
      removeEventListener('hashchange', changed);
      void db.close();
    };
  }, [session]);
  useLiveQuery(() => refreshPermissions(session), 'poll', []);
  const { page, params } = parseAddress(location.hash);
  const current = PAGES.find(({ path }) => path === page);
  const malformed = findMalformedParameter(params);
  const { tone, headline } = summarizeHealth(health.cluster);
  const name = health.cluster.members.find(({ report }) => report !== null)?.report?.cluster ?? '';
  const title = `${page === '' ? headline : (current?.title ?? 'Not found')} · ${name || 'Quorate'}`;
  useEffect(() => void (document.title = title), [title]);
  return (
    <>
      <header>
        <div class="top">
          <h1>
            <img src="console/icon.svg" alt="" width={22} height={22} />
            Quorate <span>{name}</span>
          </h1>
          <nav class="tabs" aria-label="Pages">
            {PAGES.map((each) => (
              <a href={linkTo(each.path)} aria-current={each === current ? 'page' : undefined}>
                {each.title}
              </a>
            ))}
          </nav>
          {page !== '' && !health.cluster.needsToken && (
            <a class="glance" href={linkTo('')}>
              <StatusIcon tone={tone} />
              <span>{headline}</span>
            </a>
          )}
          {permissions.user !== null && (
            <span class="quiet user">
              <span>Logged in as</span> <EscapedName text={permissions.user} limit={40} />
            </span>
          )}
          {login !== null && (
            <button
              type="button"
              class="log-out"
              onClick={() => (unsaved.current === null ? logOut() : ask(discardQuestion(logOut)))}
            >
              Log out
            </button>
          )}
        </div>
      </header>
      <main>
        {!hasService && <OutageNotice showsHealth={page === ''} />}
        {current === undefined ? (
          <p class="empty">Page not found.</p>
        ) : malformed === null ? (
          <current.View params={params} />
        ) : (
          <p class="empty">
            Invalid address: <EscapedName text={malformed} />. Go to{' '}
            <a href={linkTo(page)}>{current.title}</a>.
          </p>
        )}
      </main>
    </>
  );
}

render(<Console />, document.getElementById('console') ?? document.body);
