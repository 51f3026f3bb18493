import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';

import { Deferred } from '../../../src/base/deferred.ts';
import { systemClock } from '../../../src/base/system-clock.ts';
import { watch } from '../../../src/etcd/calls/watch.ts';
import type { CallContext } from '../../../src/etcd/contract/call-context.ts';
import { CallWriteTracker } from '../../../src/etcd/contract/call-write-tracker.ts';
import { LeaderPresence } from '../../../src/etcd/contract/leader-presence.ts';
import { NodeLink } from '../../../src/etcd/link/node-link.ts';
import { WatchRequest } from '../../../src/etcd/schema/watch.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { clientPort } from '../../support/client-port.ts';

async function* requestAndFailure(): AsyncGenerator<WatchRequest> {
  for (let count = 0; count < 20; count += 1) {
    yield WatchRequest.fromJson({ create_request: { key: 'YQ==' } });
  }
  throw new Error('malformed');
}

test('a watch request that is still pending when its stream closes creates no watch', async () => {
  const answered = new Deferred<void>();
  const link = new NodeLink({
    connect: (adapter) => clientPort().open({ principal: 'node', protocol: 'etcd' }, adapter),
    turn: async () => {},
  });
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

function unused(): never {
  return expect.unreachable();
}

function callOver(link: NodeLink): CallContext {
  const node = {
    identity: unused,
    cluster: unused,
    term: unused,
    revision: unused,
    randomBytes: unused,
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
