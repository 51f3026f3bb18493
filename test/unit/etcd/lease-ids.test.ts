import { expect, test } from 'vitest';

import { systemClock } from '../../../src/base/system-clock.ts';
import { grantLease } from '../../../src/etcd/calls/leases.ts';
import { CallWriteTracker } from '../../../src/etcd/contract/call-write-tracker.ts';
import { LeaderPresence } from '../../../src/etcd/contract/leader-presence.ts';
import { NodeLink } from '../../../src/etcd/link/node-link.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { clientPort } from '../../support/client-port.ts';
import { machineClient } from '../../support/machine-client.ts';
import { Store } from '../kv/store.ts';

function unused(): never {
  return expect.unreachable();
}

test('a generated lease ID is positive and is redrawn after a collision, but a chosen ID is not', async () => {
  const store = new Store();
  const client = machineClient({
    term: 1,
    revision: () => store.machine.revision,
    query: (query) => store.machine.query(query, { maxPageRecords: 1, maxPageBytes: 1_000 }),
    apply: (operation) => store.response(operation),
  });
  const link = new NodeLink({
    connect: (adapter) => clientPort().open({ principal: 'node', protocol: 'etcd' }, adapter),
    turn: async () => {},
  });
  link.write = (request) => client.write(request);
  const draws = [0, 0, 0xff];
  const identity = { clusterId: 1n, memberId: 1n };
  const node = {
    identity: () => identity,
    cluster: unused,
    term: unused,
    revision: unused,
    randomBytes: (count: number) => new Uint8Array(count).fill(draws.shift() ?? unused()),
    followHealth: unused,
    watchProgressMs: 0,
    leader: new LeaderPresence(),
    clock: systemClock,
    needsCredentials: false,
    limits: DEFAULT_LIMITS,
  };
  const { signal } = new AbortController();
  const call = {
    link,
    node,
    signal,
    actions: unused,
    requiresLeader: false,
    writes: new CallWriteTracker(),
    isAnonymous: false,
    timeoutMs: 1_000,
  };
  expect(await grantLease({ TTL: 5, ID: 0n }, call)).toMatchObject({ ID: 2n ** 62n, TTL: 5 });
  expect(await grantLease({ TTL: 5, ID: 0n }, call)).toMatchObject({ ID: 2n ** 63n - 1n });
  await expect(grantLease({ TTL: 5, ID: 2n ** 62n }, call)).rejects.toMatchObject({ code: 'LEASE_EXISTS' });
});
