/** Rows 55 and 56: one client that watches without reading, and ten thousand that read. */
import type { LocalNode } from '../../support/cluster.ts';
import type { FaultNode } from '../../support/faults/faultable-cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { MIB, residentBytes } from '../../support/process-memory.ts';
import { percentile } from '../../support/trials/figures.ts';
import { StalledClient } from '../audit/stalled-client.ts';
import { WatcherPool } from '../audit/watcher-pool.ts';
import { processesOf } from './operators.ts';
import type { Recorded } from './recorder.ts';
import { isAcknowledgedWrite } from './recorder.ts';
import type { Scenario } from './scenario.ts';
import { E_MS } from './scenario.ts';
import type { ScenarioContext } from './scenario-context.ts';

const VALUE_BYTES = 4 * 1024;
/** All of them are of one client and watch all keys, so the node has to send each change this many times. */
const DEAF_WATCHES = 1_000;
const BASELINE_MS = 5_000;
const DEAF_MS = 10_000;
const WAIT_TIMEOUT_MS = 60_000;
/** The factor by which other requests may become slower. */
const SLOWER = 1.2;
/**
 * For a connection that does not read, a node keeps the data of one turn (8 MiB). The rest allows for
 * uncollected garbage.
 */
const MAX_KEPT_MIB = 32;

const CONNECTIONS = 10_000;
const WATCHES_EACH = 10;
const MAX_KIB_EACH = 50;
const TOLD = 200;

export const stalledWatcher: Scenario = {
  row: 55,
  name: `a client opens ${DEAF_WATCHES} watches on all keys and never reads the events`,
  guarantee: `p99 latency of other watches rises by at most 20 %; the node uses at most ${MAX_KEPT_MIB} MiB extra`,
  nodes: 3,
  needs: [],
  minOperations: 60,
  load: { valueBytes: VALUE_BYTES },
  async run(context) {
    const { followers } = await context.roles();
    const [watched, other] = context.take(followers, 2);
    const beside = await context.watchers.at(watched);
    const heardAt = new Map<number, number>();
    beside.onBatch = (revision) => heardAt.set(revision, performance.now());
    const baselineMs = context.now;
    await context.sleep(BASELINE_MS);

    const before = await Promise.all([memoryOf(context, watched), memoryOf(context, other)]);
    const { revision } = await context.cluster.status(watched);
    const stalledMs = context.now;
    using client = await StalledClient.connect(
      processOf(context, watched).addresses.client,
      DEAF_WATCHES,
      revision + 1,
    );
    const unreadMib = (): number =>
      (context.recorded.filter((each) => isPutSince(each, stalledMs)).length * VALUE_BYTES * DEAF_WATCHES) /
      MIB;
    await context.sleep(DEAF_MS);
    await waitFor(
      'enough to be written',
      () => (unreadMib() > 4 * MAX_KEPT_MIB ? true : undefined),
      WAIT_TIMEOUT_MS,
    );
    const { isOpen } = client;
    context.prove('the connection of the stalled client stayed open', () => isOpen);
    const after = await Promise.all([memoryOf(context, watched), memoryOf(context, other)]);
    context.measure('unread events in MiB', unreadMib());
    context.measure(
      'memory growth in MiB, minus that of another node',
      after[0] - before[0] - (after[1] - before[1]),
      {
        atMost: MAX_KEPT_MIB,
      },
    );

    const baseline = percentile(deliveryDelaysMs(context, heardAt, baselineMs, stalledMs), 0.99);
    const deaf = percentile(deliveryDelaysMs(context, heardAt, stalledMs, context.now), 0.99);
    context.measureMs('99th percentile of the delay of other watches before the fault', baseline);
    context.measureMs('99th percentile of the delay of other watches during the fault', deaf, {
      atMost: SLOWER * baseline,
    });
  },
};

export const idleWatchers: Scenario = {
  row: 56,
  name: `${CONNECTIONS} idle connections to one follower hold ${WATCHES_EACH} watches each`,
  guarantee: `at most ${MAX_KIB_EACH} KiB of memory per connection; each watch receives exactly its key's events; writes stall for at most 600 ms`,
  nodes: 3,
  needs: [],
  minOperations: 60,
  maxSeconds: 400,
  args: ['--max-connections', String(CONNECTIONS + 100)],
  async run(context) {
    const { followers } = await context.roles();
    const [crowded] = context.take(followers, 1);
    const before = await memoryOf(context, crowded);
    const { revision } = await context.cluster.status(crowded);
    const plan = { connections: CONNECTIONS, watchesEach: WATCHES_EACH, from: revision + 1 };
    using crowd = await WatcherPool.start(processOf(context, crowded).addresses.client, plan);
    const sinceMs = context.now;
    await context.sleep(6_000);
    const grownMib = (await memoryOf(context, crowded)) - before;
    context.measure('memory per connection in KiB', (grownMib * 1_024) / CONNECTIONS, {
      atMost: MAX_KIB_EACH,
    });

    const told = await tellSome(context);
    await context.sleep(1_000);
    const { heard, ended } = await crowd.takeReport();
    const wrong = heard.length === told.size && heard.every(([key, at]) => told.get(key) === at);
    if (!wrong) {
      context.addViolation(`${told.size} watched keys were written, and ${heard.length} events arrived`);
    }
    if (ended.length > 0) context.addViolation(`${ended.length} watches failed: ${ended[0]}`);
    context.prove('a watch received an event', () => heard.length > 0);
    context.measureMs('longest time without a write', context.gapSince(sinceMs), { atMost: E_MS });
    context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: 0 });
  },
};

function isPutSince(recorded: Recorded, sinceMs: number): boolean {
  const { operation } = recorded;
  const isPut = operation.type === 'write' && operation.operation.type === 'put';
  return isPut && operation.callMs >= sinceMs && isAcknowledgedWrite(recorded);
}

/** Writes to some of the watched keys, and returns the revision of each. */
async function tellSome(context: ScenarioContext): Promise<ReadonlyMap<string, number>> {
  const client = context.client({ name: 'teller', timeoutMs: 5_000, sessions: true });
  const told = new Map<string, number>();
  for (let count = 0; count < TOLD; count += 1) {
    const key = WatcherPool.key((count * 37) % CONNECTIONS, count % WATCHES_EACH);
    const put = { type: 'put', key: Buffer.from(key), value: Buffer.from('x') } as const;
    const operation = { ...put, conditions: [], returnPrevious: false };
    const response = await client.ask({ type: 'write', operation });
    if (response.type === 'writeResponse' && response.response.type === 'put') {
      told.set(key, response.response.revision);
    }
  }
  await client.close();
  return told;
}

/** The time from the start of each write to the event. */
function deliveryDelaysMs(
  context: ScenarioContext,
  heardAt: ReadonlyMap<number, number>,
  fromMs: number,
  toMs: number,
): readonly number[] {
  return context.recorded.flatMap(({ operation }) => {
    if (operation.type !== 'write' || operation.outcome.type !== 'ok') return [];
    const { output } = operation.outcome;
    const heardMs = output.type === 'put' ? heardAt.get(output.revision) : undefined;
    const isWithin = operation.callMs >= fromMs && operation.returnMs <= toMs;
    return isWithin && heardMs !== undefined ? [heardMs - operation.callMs] : [];
  });
}

function processOf(context: ScenarioContext, node: FaultNode): LocalNode {
  return processesOf(context).node(node.id);
}

/** In MiB. */
async function memoryOf(context: ScenarioContext, node: FaultNode): Promise<number> {
  return (await residentBytes(processOf(context, node).pid)) / MIB;
}
