/**
 * Measures what a fault of the follower in a client's zone costs that client's linearizable gets, from the
 * first moment of the fault and under writes. With `--baseline`, the SDK of another built checkout reads from
 * the same cluster at the same time. It takes about three minutes, and needs Linux and `cc`.
 *
 *   npm run --silent build
 *   node scripts/bench/zone-faults.ts [--baseline CHECKOUT] [--round-trips 20,60] [--per-second 50] [--seconds 10]
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { link } from '../../test/support/faults/faultable-cluster.ts';
import { HOLD } from '../../test/support/faults/lane.ts';
import { CLIENTS, PeerNetwork } from '../../test/support/faults/peer-network.ts';
import { withFaults } from '../../test/support/faults/with-faults.ts';
import { Cluster } from '../../test/support/harness/cluster.ts';
import type { LocalNode } from '../../test/support/harness/local-node.ts';
import { waitFor } from '../../test/support/harness/wait-for.ts';
import { numberOf } from '../../test/support/number-of.ts';
import { figure, median, percentile, table } from '../../test/support/trials/figures.ts';
import { sdkOf, THIS_CHECKOUT } from './checkout.ts';
import { timed } from './zones/calls.ts';

/** How long to wait for the SDK to read from the follower. Each pause of a busy host delays that by 10 s. */
const MAX_WARM_UP_MS = 60_000;
const WARM_UP_STEP_MS = 1_000;
const PUTS_PER_SECOND = 20;

interface Scene {
  readonly network: PeerNetwork;
  readonly leader: LocalNode;
  readonly follower: LocalNode;
}

const FAULTS: Readonly<Record<string, (scene: Scene) => unknown>> = {
  none: () => {},
  'syncs take 20 ms': ({ follower }) => cluster.stallSync(follower, 20),
  'syncs take 1 s': ({ follower }) => cluster.stallSync(follower, 1_000),
  SIGSTOP: ({ follower }) => cluster.pause(follower),
  'partitioned from the leader': ({ network, leader, follower }) => network.set(link(leader, follower), HOLD),
};

const { values: flags } = parseArgs({
  options: {
    baseline: { type: 'string' },
    'round-trips': { type: 'string', default: '20,60' },
    'per-second': { type: 'string', default: '50' },
    seconds: { type: 'string', default: '10' },
  },
});
const getsPerSecond = numberOf('--per-second', flags['per-second']);
const windowMs = 1_000 * numberOf('--seconds', flags.seconds);
const checkouts = [THIS_CHECKOUT, ...(flags.baseline === undefined ? [] : [path.resolve(flags.baseline)])];

await using cluster = await Cluster.start(withFaults());
const columns = ['before, p50', 'p50', 'p99', 'max'];
const baselineColumns = flags.baseline === undefined ? [] : columns.map((each) => `baseline: ${each}`);
const rows = [['round trip, ms', 'fault of the follower', ...columns, ...baselineColumns]];
for (const roundTripMs of flags['round-trips'].split(',').map((each) => numberOf('--round-trips', each))) {
  for (const [name, inject] of Object.entries(FAULTS)) {
    const row = [String(roundTripMs), name, ...(await measure(roundTripMs, inject)).map(figure)];
    process.stderr.write(`${Math.round(process.uptime())} s: ${row.join(' | ')}\n`);
    rows.push(row);
  }
}
process.stdout.write(`Latencies of gets in milliseconds:\n\n${table(rows)}\n`);

/** Returns the figures of `columns` for each checkout. */
async function measure(roundTripMs: number, inject: (scene: Scene) => unknown): Promise<number[]> {
  await using stack = new AsyncDisposableStack();
  await cluster.heal();
  await cluster.fullyRecovered();
  const scene = await spreadOverZones(roundTripMs);
  const url = `quorate://${cluster.nodes.map(({ id }) => scene.network.addressFor(CLIENTS, id)).join(',')}`;
  const open = async (checkout: string) =>
    stack.use(await (await sdkOf(checkout)).connect(url, { discover: false }));
  const writer = await open(THIS_CHECKOUT);
  const readers = await Array.fromAsync(checkouts, open);
  const load = async (ms: number) => {
    const gets = readers.map((db) => atRandomTimes(getsPerSecond, ms, () => db.get('key')));
    const puts = atRandomTimes(PUTS_PER_SECOND, ms, () => writer.put('key', 'value'));
    const [latenciesMs] = await Promise.all([Promise.all(gets), puts]);
    return latenciesMs;
  };
  // The fault must hit a follower that is in use, which only the latency shows.
  const before = await waitFor(
    'gets in one round trip',
    async () => {
      const latenciesMs = await load(WARM_UP_STEP_MS);
      return (latenciesMs[0]?.at(-1) ?? Infinity) < 1.5 * roundTripMs ? latenciesMs : undefined;
    },
    MAX_WARM_UP_MS,
  );
  await inject(scene);
  return (await load(windowMs)).flatMap((latenciesMs, at) => [
    median(before[at] ?? []),
    median(latenciesMs),
    percentile(latenciesMs, 0.99),
    Math.max(...latenciesMs),
  ]);
}

/** Delays all links, except for those between the clients and one follower. */
async function spreadOverZones(roundTripMs: number): Promise<Scene> {
  const network = cluster.backend.faults?.network;
  const leader = await cluster.leader();
  const [follower] = await cluster.followers();
  if (!(network instanceof PeerNetwork) || follower === undefined) {
    throw new Error('the cluster is incomplete');
  }
  const zoneOf = (id: string) => (id === CLIENTS ? follower.id : id);
  const ids = [CLIENTS, ...cluster.nodes.map(({ id }) => id)];
  for (const from of ids) {
    for (const to of ids.filter((id) => zoneOf(id) !== zoneOf(from))) {
      network.lane(from, to).setCondition({ kind: 'delay', ms: roundTripMs / 2, jitterMs: 0 });
    }
  }
  return { network, leader, follower };
}

/** Starts calls whether or not earlier ones have returned, the first at once. Returns their latencies. */
async function atRandomTimes(perSecond: number, forMs: number, call: () => Promise<unknown>) {
  const latencies: Promise<number>[] = [];
  const begunAt = performance.now();
  for (let dueMs = 0; dueMs < forMs; dueMs += (2_000 * Math.random()) / perSecond) {
    await sleep(Math.max(0, begunAt + dueMs - performance.now()));
    latencies.push(timed(call));
  }
  return await Promise.all(latencies);
}
