import type { VNode } from 'preact';

import { findConnectionProblem } from '../data/node-http-client.ts';
import { isLoginRejected } from '../store/session.ts';
import { useLiveQuery, useSession } from './live.ts';
import { EscapedName } from './text.tsx';

/**
 * Says why the page's client has no service. The health page describes the state of the cluster itself, so
 * with `showsHealth` only a problem between the browser and the node is shown.
 */
export function OutageNotice({ showsHealth }: { readonly showsHealth: boolean }): VNode | null {
  const session = useSession();
  const { value: problem } = useLiveQuery(
    async () => {
      // The login form is about to appear.
      if (isLoginRejected(session)) return undefined;
      const isConnected = session.db.status().endpoints.some(({ state }) => state === 'connected');
      return isConnected ? null : await findConnectionProblem();
    },
    'poll',
    [],
  );
  if (problem === undefined || (problem === null && showsHealth)) return null;
  const text =
    problem === null
      ? 'No leader is reachable. Data may be stale, and writes will fail.'
      : `The console's connection was rejected: ${problem}.`;
  return (
    <p class="notice warn" role="alert">
      <EscapedName text={text} limit={1_000} />
    </p>
  );
}
