/** The console's entry point: the login, the navigation, and the page that the address names. */
import { type FunctionComponent, render, type VNode } from 'preact';
import { useEffect, useReducer, useState } from 'preact/hooks';

import { summarizeHealth } from './data/health-summary.ts';
import type { LoginCredentials } from './data/node-http-client.ts';
import { ClientsPage } from './pages/clients.tsx';
import { HealthPage } from './pages/health.tsx';
import { KeysPage } from './pages/keys.tsx';
import { LeasesPage } from './pages/leases.tsx';
import { LocksPage } from './pages/locks.tsx';
import { LoginForm } from './pages/login.tsx';
import { QueuesPage } from './pages/queues.tsx';
import { FeedbackArea } from './parts/feedback.tsx';
import { SessionContext } from './parts/live.ts';
import { OutageNotice } from './parts/outage-notice.tsx';
import { EscapedName } from './parts/text.tsx';
import { linkTo, type PageAddress, parseAddress } from './store/address.ts';
import { type ConsoleSession, openSession } from './store/session.ts';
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

function Console(): VNode | null {
  const [session, setSession] = useState<ConsoleSession | 'opening' | 'needsLogin'>('opening');
  const logOut = (): void => setSession('needsLogin');
  const logIn = async (login: LoginCredentials | null): Promise<boolean> => {
    const opened = await openSession(login, logOut);
    setSession(opened ?? 'needsLogin');
    return opened !== null;
  };
  useEffect(() => void logIn(null), []);
  if (session === 'opening') return null;
  if (session === 'needsLogin') return <LoginForm logIn={logIn} />;
  return (
    <SessionContext.Provider value={session}>
      <FeedbackArea>
        <Frame session={session} logOut={logOut} />
      </FeedbackArea>
    </SessionContext.Provider>
  );
}

function Frame({
  session,
  logOut,
}: {
  readonly session: ConsoleSession;
  readonly logOut: () => void;
}): VNode {
  const { db, health, login, permissions } = session;
  const [, redraw] = useReducer<number, void>((count) => count + 1, 0);
  const [hasService, setHasService] = useState(true);
  useEffect(() => {
    const changed = (): void => redraw();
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
  const { page, params } = parseAddress(location.hash);
  const current = PAGES.find(({ path }) => path === page);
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
            <button type="button" class="log-out" onClick={logOut}>
              Log out
            </button>
          )}
        </div>
      </header>
      <main>
        {!hasService && <OutageNotice showsHealth={page === ''} />}
        {current === undefined ? <p class="empty">Page not found.</p> : <current.View params={params} />}
      </main>
    </>
  );
}

render(<Console />, document.getElementById('console') ?? document.body);
