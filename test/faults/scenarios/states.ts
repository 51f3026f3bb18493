/** Rows 39 and 44: a wrong state in one node's memory, and a state that is restored from a file. */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { connect } from '../../../src/client/index.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { processesOf } from './operators.ts';
import type { Scenario } from './scenario.ts';
import type { ScenarioContext } from './scenario-context.ts';

const MAIN = fileURLToPath(new URL('../../../dist/bin/quorate.js', import.meta.url));
const KEYS = 50;
const NOTICED = 'this node is unavailable until it has fetched the correct state';

export const wrongState: Scenario = {
  row: 39,
  name: "a follower's in-memory state is corrupted",
  guarantee:
    'the follower detects the digest mismatch within 5000 ms, and stops serving until it has fetched the correct state',
  nodes: 3,
  needs: ['kill9'],
  minOperations: 60,
  async run(context) {
    const [follower] = context.take((await context.roles()).followers, 1);
    const node = processesOf(context).node(follower.id);
    const sinceMs = context.now;
    // The signal for wrong-state.mjs.
    node.signal('SIGPWR');
    node.wasFaulted();
    context.proveFaults(1);
    await waitFor('the follower detects the digest mismatch', () =>
      node.log.find((line) => line.includes(NOTICED)),
    );
    context.measureMs('time until the digest mismatch is detected', context.now - sinceMs, { atMost: 5_000 });
    await waitFor('the follower serves again', async () => {
      const { phase, digest, appliedIndex } = await node.status();
      return phase === 'serving' && digest !== '' && appliedIndex > 0 ? true : undefined;
    });
    context.measureMs('the node served again after', context.now - sinceMs, { atMost: 15_000 });
    await context.sleep(1_500);
  },
};

export const restored: Scenario = {
  row: 44,
  name: 'a backup is taken under load and restored as a new cluster',
  guarantee:
    "the new cluster has the keys that were written before the backup. Its revisions start above those of the original cluster, so a read at one of the original's revisions fails with COMPACTED",
  nodes: 3,
  needs: ['kill9'],
  minOperations: 60,
  async run(context) {
    const client = context.client({ name: 'saved', timeoutMs: 5_000 });
    for (let place = 0; place < KEYS; place += 1) {
      const put = { type: 'put', key: key(place), value: Buffer.from(`value ${place}`) } as const;
      const operation = { ...put, conditions: [], returnPrevious: false };
      await client.ask({ type: 'write', operation });
    }
    await client.close();
    const dir = await mkdtemp(path.join(tmpdir(), 'quorate-restored-'));
    try {
      const { clusterId } = await context.cluster.status(await context.cluster.leader());
      await inNewCluster(context, dir, async (db, newId) => {
        context.prove('the restored cluster has a new ID', () => newId !== null && newId !== clusterId);
        const found = await db.getMany(Array.from({ length: KEYS }, (_, place) => key(place)));
        const right = found.filter((record, place) => record?.text() === `value ${place}`);
        context.require('acknowledged puts in the restored cluster', right.length, { atLeast: KEYS });
        const old = await newestRevision(context);
        const rejected = await db.get(key(0), { atRevision: old }).catch((error: unknown) => error);
        if (!QuorateError.is(rejected) || rejected.code !== 'COMPACTED') {
          context.addViolation(
            `a read at the original cluster's revision ${old} returned ${String(rejected)}`,
          );
        }
        const { revision } = await db.put(key(0), 'new');
        if (revision <= (await newestRevision(context))) {
          context.addViolation(`the restored cluster reused revision ${revision}`);
        }
      });
    } finally {
      await rm(dir, { recursive: true });
    }
  },
};

function key(place: number): Uint8Array {
  return Buffer.from(`saved/${place}`);
}

/** The old cluster continues to run. */
async function inNewCluster(
  context: ScenarioContext,
  dir: string,
  use: (db: Awaited<ReturnType<typeof connect>>, clusterId: string | null) => Promise<void>,
): Promise<void> {
  const file = path.join(dir, 'saved');
  const output = path.join(dir, 'data');
  const endpoints = `quorate://${context.cluster.nodes.map(({ client }) => client).join(',')}`;
  const dataDirs = context.cluster.nodes.map(({ id }) => path.join(output, id));
  const cluster = await Cluster.plan({ name: 'restored', dataDirs });
  try {
    await quorate('snapshot', 'save', file, '--endpoints', endpoints);
    const { name, peers } = cluster.backend;
    await quorate('snapshot', 'restore', file, '--peers', peers, '--cluster', name, '--dir', output);
    await cluster.startAll();
    await using db = await connect(cluster.endpoints);
    await use(db, (await (await cluster.leader()).status()).clusterId);
  } finally {
    await cluster.dispose();
  }
}

async function quorate(...args: readonly string[]): Promise<void> {
  await promisify(execFile)(process.execPath, [MAIN, ...args]);
}

async function newestRevision({ cluster }: ScenarioContext): Promise<number> {
  return (await cluster.status(await cluster.leader())).revision;
}
