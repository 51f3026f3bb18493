/**
 * The leader of the store fails under an API server with load, a controller manager and a scheduler.
 * `QUORATE_KUBERNETES_STORE=etcd` runs the same on etcd, for the table in
 * docs/reference/etcd-compatibility.md.
 *
 * @module-tag long
 * @module-tag kubernetes
 */
import { setTimeout as pause } from 'node:timers/promises';
import { beforeAll, expect } from 'vitest';

import { waitFor } from '../../support/harness/wait-for.ts';
import { milliseconds, report } from '../../support/report.ts';
import { testOverTrials } from '../../support/trials/trials.ts';
import { ApiLoad } from './support/api-load.ts';
import { ControlPlane } from './support/control-plane.ts';
import { networkOfFile } from './support/network.ts';
import { type Member, Store } from './support/store.ts';

const KIND = process.env['QUORATE_KUBERNETES_STORE'] === 'etcd' ? 'etcd' : 'quorate';
/**
 * The default is five minutes. A watch that has not heard of the compacted revision cannot resume at another
 * node.
 */
const COMPACTION_INTERVAL = '15s';
const CACHES_BUILT = 'apiserver_watch_cache_initializations_total';
const DOWN_MS = 5_000;
/**
 * Below ten seconds: a controller gives up its lease if two requests in a row wait five seconds for a paused
 * node.
 */
const PAUSED_MS = 5_000;
const CUT_OFF_MS = 12_000;

interface Fault {
  readonly name: string;
  /** Resolves when the fault is over. */
  readonly inflict: (leader: Member) => Promise<void>;
  readonly maxFailures: number;
}

const network = networkOfFile();
let store: Store;
let plane: ControlPlane;

const FAULTS: readonly Fault[] = [
  {
    name: 'killed',
    // One open request for each writer.
    maxFailures: 8,
    inflict: async ({ process }) => {
      await process.kill9();
      await pause(DOWN_MS);
      store.launch();
    },
  },
  {
    name: 'stopped',
    maxFailures: 0,
    inflict: async ({ process }) => {
      await process.stop();
      await pause(DOWN_MS);
      store.launch();
    },
  },
  {
    name: 'paused',
    maxFailures: 8,
    inflict: async ({ process }) => {
      process.pause();
      await pause(PAUSED_MS);
      process.resume();
    },
  },
  {
    name: 'cut off from the other nodes',
    maxFailures: 16,
    inflict: async (leader) => {
      const others = store.members.filter((member) => member !== leader).map(({ host }) => host);
      const mend = await network().partition(leader.host, others);
      await pause(CUT_OFF_MS);
      await mend();
    },
  },
];

beforeAll(async () => {
  store = await Store.start(network(), { kind: KIND, nodes: 3 });
  plane = await ControlPlane.plan(network());
});

/**
 * Kubernetes rebuilds its caches if "no leader" recurs 30 to 60 s after the first one. Each trial therefore
 * needs an API server that has not seen the previous fault.
 */
async function restartControlPlane(): Promise<void> {
  await plane.stop();
  await plane.startApiServer(store, { 'etcd-compaction-interval': COMPACTION_INTERVAL });
  await plane.startControllers();
  // From now on the revisions at which the quiet watches began are compacted.
  const { metadata } = await plane.api.get('/api/v1/configmaps');
  await waitFor('a compaction', () => isCompacted(Number(metadata.resourceVersion)), 90_000);
}

for (const { name, inflict, maxFailures } of FAULTS) {
  testOverTrials(
    `the leader is ${name}: no event is lost, no cache is rebuilt, and no controller loses its lease`,
    { timeout: 360_000 },
    async (bound) => {
      await restartControlPlane();
      const leasesBefore = await renewedLeases();
      const cachesBefore = await plane.api.metric(CACHES_BUILT);
      await using load = await ApiLoad.start(plane.api);
      await load.progress(100);

      await inflict(await store.leader());
      await store.untilHealthy();
      await load.progress(300);

      const rebuilt = (await plane.api.metric(CACHES_BUILT)) - cachesBefore;
      report(
        `${KIND}, ${name}: ${rebuilt} caches rebuilt, ${plane.endedControllers.length} controllers ended`,
      );
      const { succeeded, failures, slowestMs } = await load.finish();
      report(
        `${succeeded} requests succeeded, ${failures.length} failed, the slowest took ${milliseconds(slowestMs)}`,
      );
      for (const message of new Set(failures)) report(`  ${message}`);
      expect(rebuilt).toBe(0);
      const leases = await renewedLeases();
      expect(plane.endedControllers).toEqual([]);
      expect(leases.map(({ acquireTime }) => acquireTime)).toEqual(
        leasesBefore.map(({ acquireTime }) => acquireTime),
      );
      if (KIND === 'quorate') {
        bound(() => expect(failures.length, 'failed requests').toBeLessThanOrEqual(maxFailures));
      }
    },
  );
}

async function isCompacted(revision: number): Promise<true | undefined> {
  await pause(1_000);
  const answer = await store.etcdctl('get', 'any', `--rev=${revision}`).catch(String);
  return answer.includes('has been compacted') ? true : undefined;
}

/** Waits until every controller has renewed its lease once more. */
async function renewedLeases(): ReturnType<ControlPlane['leases']> {
  const now = Date.now();
  return await waitFor('the renewal of the leases', async () => {
    const leases = await plane.leases();
    return leases.every(({ renewTime }) => Date.parse(renewTime) > now) ? leases : undefined;
  });
}
