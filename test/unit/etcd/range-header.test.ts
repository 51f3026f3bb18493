import { expect, test } from 'vitest';

import { systemClock } from '../../../src/base/system-clock.ts';
import { readRange } from '../../../src/etcd/calls/kv/range.ts';
import { CallWriteTracker } from '../../../src/etcd/contract/call-write-tracker.ts';
import { LeaderPresence } from '../../../src/etcd/contract/leader-presence.ts';
import { NodeLink } from '../../../src/etcd/link/node-link.ts';
import { toList } from '../../../src/etcd/protobuf/streamed.ts';
import { RangeRequest } from '../../../src/etcd/schema/kv.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { clientPort } from '../../support/client-port.ts';
import { machineClient } from '../../support/machine-client.ts';
import { put, Store } from '../kv/store.ts';

function unused(): never {
  return expect.unreachable();
}

test('the header of a range has the revision of its records, although keys change between its pages', async () => {
  const store = new Store();
  for (const key of ['k1', 'k2', 'k3']) store.response(put(key, 'old'));
  const { revision } = store.machine;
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
  link.read = async (request) => {
    const response = await client.read(request);
    store.response(put('k3', 'new'));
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
  const { signal } = new AbortController();
  const request = RangeRequest.decode(
    RangeRequest.encode({ key: Buffer.from('k'), range_end: Buffer.from('l') }),
  );
  const { header, kvs } = await readRange(request, {
    link,
    node,
    signal,
    actions: unused,
    requiresLeader: false,
    writes: new CallWriteTracker(),
    isAnonymous: false,
    timeoutMs: 1_000,
  });
  expect((await toList(kvs ?? [])).map(({ value }) => Buffer.from(value ?? []).toString())).toEqual([
    'old',
    'old',
    'old',
  ]);
  expect(header?.revision).toBe(revision);
});
