/** Who is connected, and what each principal uses. */
import type { VNode } from 'preact';

import { formatCount } from '../data/format.ts';
import { LoadingBoundary } from '../parts/feedback.tsx';
import { useLiveQuery, useSession } from '../parts/live.ts';
import { Table } from '../parts/table.tsx';
import { EscapedName } from '../parts/text.tsx';
import { readUsage } from '../store/usage.ts';

const ROWS_SHOWN = 200;

export function ClientsPage(): VNode {
  const session = useSession();
  const live = useLiveQuery((signal) => readUsage(session, signal), 'poll', [
    session.health.cluster.responding.length,
  ]);
  return (
    <LoadingBoundary live={live}>
      {({ principals, clients, gaps }) => (
        <>
          {gaps.length > 0 && <p class="notice warn">{gaps.join(' ')}</p>}
          <section>
            <h2>Principals</h2>
            <Table
              label="Principals"
              rows={principals.slice(0, ROWS_SHOWN)}
              idOf={({ principal }) => principal}
              empty="No active principals."
              columns={{
                Principal: ({ principal }) => (
                  <strong>
                    <EscapedName text={principal} />
                  </strong>
                ),
                Connections: ({ connections }) => formatCount(connections),
                Watches: ({ watches }) => formatCount(watches),
                Sessions: ({ sessions }) => formatCount(sessions),
                Leases: ({ leases }) => formatCount(leases),
                'Leased keys': ({ leasedKeys }) => formatCount(leasedKeys),
                Reads: ({ reads }) => formatCount(reads),
                Writes: ({ writes }) => formatCount(writes),
              }}
            />
          </section>
          <section>
            <h2>Connected clients</h2>
            <Table
              label="Connected clients"
              rows={clients.slice(0, ROWS_SHOWN)}
              idOf={({ node, principal, address, name }) => [node, principal, address, name].join('\n')}
              empty="No connected clients."
              columns={{
                Client: ({ name }) => (name === '' ? <em>HTTP or etcd</em> : <EscapedName text={name} />),
                Principal: ({ principal }) => <EscapedName text={principal} />,
                Address: ({ address }) => <EscapedName text={address} />,
                Node: ({ node }) => node,
                Connections: ({ connections }) => formatCount(connections),
                Watches: ({ watches }) => formatCount(watches),
                'In-flight requests': ({ openRequests }) => formatCount(openRequests),
                Reads: ({ reads }) => formatCount(reads),
                Writes: ({ writes }) => formatCount(writes),
              }}
            />
            <p class="quiet">
              Read and write counts cover open connections only.
              {Math.max(clients.length, principals.length) > ROWS_SHOWN &&
                ` Each table shows the ${ROWS_SHOWN} busiest.`}
            </p>
          </section>
        </>
      )}
    </LoadingBoundary>
  );
}
