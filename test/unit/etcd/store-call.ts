import { expect } from 'vitest';

import { systemClock } from '../../../src/base/system-clock.ts';
import type { CallContext } from '../../../src/etcd/contract/call-context.ts';
import { CallWriteTracker } from '../../../src/etcd/contract/call-write-tracker.ts';
import { LeaderPresence } from '../../../src/etcd/contract/leader-presence.ts';
import { NodeLink } from '../../../src/etcd/link/node-link.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { clientPort } from '../../support/client-port.ts';
import { machineClient } from '../../support/machine-client.ts';
import type { Store } from '../kv/store.ts';

function unused(): never {
  return expect.unreachable();
}

/** Returns the context of a call that reads and writes `store`, with pages of one record. */
export function callOn(store: Store, afterRead: () => void): CallContext {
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
  link.read = async (request) => {
    const response = await client.read(request);
    afterRead();
    return response;
  };
  const identity = { clusterId: 1n, memberId: 1n };
  const node = {
    identity: () => identity,
    cluster: unused,
    term: unused,
    revision: unused,
    randomBytes: unused,
    followHealth: unused,
    watchProgressMs: 0,
    leader: new LeaderPresence(),
    clock: systemClock,
    needsCredentials: false,
    limits: DEFAULT_LIMITS,
  };
  return {
    link,
    node,
    signal: new AbortController().signal,
    actions: unused,
    requiresLeader: false,
    writes: new CallWriteTracker(),
    isAnonymous: false,
    timeoutMs: 1_000,
  };
}
