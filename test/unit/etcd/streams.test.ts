import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';

import { systemClock } from '../../../src/base/system-clock.ts';
import { streamRange } from '../../../src/etcd/calls/kv/range-stream.ts';
import { keepAlive } from '../../../src/etcd/calls/leases.ts';
import { watch } from '../../../src/etcd/calls/watch.ts';
import type { CallContext } from '../../../src/etcd/contract/call-context.ts';
import { CallWriteTracker } from '../../../src/etcd/contract/call-write-tracker.ts';
import { LeaderPresence } from '../../../src/etcd/contract/leader-presence.ts';
import { NodeLink } from '../../../src/etcd/link/node-link.ts';
import { RangeRequest } from '../../../src/etcd/schema/kv.ts';
import { WatchRequest } from '../../../src/etcd/schema/watch.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { clientPort } from '../../support/client-port.ts';
import { machineClient } from '../../support/machine-client.ts';
import { put, Store } from '../kv/store.ts';

async function* requestAndFailure(): AsyncGenerator<WatchRequest> {
  for (let count = 0; count < 20; count += 1) {
    yield WatchRequest.fromJson({ create_request: { key: 'YQ==' } });
  }
  throw new Error('malformed');
}

test('a watch request that is still pending when its stream closes creates no watch', async () => {
  const answered = Promise.withResolvers<void>();
  const link = openLink();
  // The node answers the reads of the current revision only after the stream has ended.
  link.read = async () => {
    await answered.promise;
    return {
      revision: 1,
      term: 1,
      level: 'linearizable',
      ageMs: 0,
      result: { type: 'get', records: [] },
    };
  };
  await expect(watch(requestAndFailure(), async () => {}, callOver(link))).rejects.toThrow('malformed');
  answered.resolve();
  await setImmediate();
  expect(link.isIdle).toBe(true);
});

test('a slow renewal is overtaken neither by the response nor by the error of a later one', async () => {
  const link = openLink();
  const client = clientOf(new Store());
  let count = 0;
  link.write = async (request) => {
    count += 1;
    if (count === 3) throw new Error('rejected');
    if (count === 1) await setImmediate();
    return await client.write(request);
  };
  const sent: unknown[] = [];
  const requests = Readable.from([1n, 2n, 3n, 4n].map((ID) => ({ ID })));
  await expect(keepAlive(requests, async ({ ID }) => void sent.push(ID), callOver(link))).rejects.toThrow(
    'rejected',
  );
  expect(sent).toEqual([1n, 2n]);
});

test('a range stream counts the page that it holds back, but not as an unsent response', async () => {
  const pageBytes = 100_000;
  const store = new Store();
  for (const key of ['k1', 'k2', 'k3']) store.response(put(key, 'x'.repeat(pageBytes)));
  const link = openLink();
  const heldPages: number[] = [];
  link.read = async (request) => {
    heldPages.push(Math.floor(link.requestBytes / pageBytes));
    expect(link.unsentBytes).toBe(0);
    return await clientOf(store).read(request);
  };
  const end = new AbortController();
  const request = RangeRequest.fromJson({ key: btoa('k'), range_end: btoa('l') });
  await streamRange(request, async () => {}, { ...callOver(link), signal: end.signal });
  end.abort();
  expect([heldPages, link.requestBytes]).toEqual([[0, 1, 1], 0]);
});

function openLink(): NodeLink {
  return new NodeLink({
    connect: (adapter) => clientPort().open({ principal: 'node', protocol: 'etcd' }, adapter),
    turn: async () => {},
  });
}

/** Returns a client whose pages have one record. */
function clientOf(store: Store): ReturnType<typeof machineClient> {
  return machineClient({
    term: 1,
    revision: () => store.machine.revision,
    query: (query) => store.machine.query(query, { maxPageRecords: 1, maxPageBytes: 1_000 }),
    apply: (operation) => store.response(operation),
  });
}

function unused(): never {
  return expect.unreachable();
}

function callOver(link: NodeLink): CallContext {
  const node = {
    identity: () => ({ clusterId: 1n, memberId: 1n }),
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
    actions: unused,
    requiresLeader: false,
    writes: new CallWriteTracker(),
    isAnonymous: false,
    timeoutMs: 1_000,
    signal: new AbortController().signal,
  };
}
