/** Scenarios for watches during writes. Each returns wrong events and measurements. */

import type { Cluster, Database, LocalNode } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { MIB, residentBytes } from '../../support/process-memory.ts';
import { percentile } from '../../support/trials/figures.ts';
import { watchMismatches } from './mismatches.ts';
import { RecordingWatcher } from './recording-watcher.ts';
import { WatcherPool } from './watcher-pool.ts';
import { Writers } from './writers.ts';

export interface Outcome {
  readonly revisions: number;
  /** If there is none, all events were correct. */
  readonly watchMismatches: readonly string[];
  readonly figures: Readonly<Record<string, number>>;
}

/**
 * A few dozen of these exceed the amount that a watch may have received without its loop taking it (1 MiB).
 */
const LARGE_BYTES = 64 * 1024;
const WAIT_TIMEOUT_MS = 240_000;
const LANES = 8;
/** The most keys that are written while many connections watch. */
const MAX_TOLD = 1_000;

/** Two watches of each kind. */
function followers(db: Database, from: number): readonly RecordingWatcher[] {
  return ['a', 'b'].flatMap((name) => [
    new RecordingWatcher(db, `${name}, all`, { prefix: 'w/', from, previous: true }),
    new RecordingWatcher(db, `${name}, puts of one writer`, { prefix: 'w/1/', from, filter: 'puts' }),
    new RecordingWatcher(db, `${name}, deletions`, { prefix: 'w/', from, filter: 'deletes', previous: true }),
  ]);
}

/** Repeatedly kills, pauses and restarts nodes that serve watches. */
export async function servingNodesFail(cluster: Cluster, rounds: number): Promise<Outcome> {
  const db = await cluster.connect();
  await Promise.all(cluster.nodes.map(({ id }) => connectedTo(db, id)));
  const watches = followers(db, 2);
  const writers = new Writers(db, { lanes: LANES, valueBytes: 100 });
  const movedMs: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const killed = round % 2 === 1 ? await cluster.leader() : await serving(cluster, watches);
    await killed.kill9();
    await left(killed, watches);
    await killed.start();
    await connectedTo(db, killed.id);
    const stopped = await serving(cluster, watches);
    stopped.pause();
    movedMs.push(await left(stopped, watches));
    stopped.resume();
    await connectedTo(db, stopped.id);
  }
  const figures = { rounds, 'left a stopped node within, ms': Math.max(...movedMs) };
  return await verifyWatches(watches, writers, figures);
}

/**
 * Pauses a watch during many writes and resumes it. Then does that again, and trims the history in the
 * meantime.
 */
export async function farBehind(cluster: Cluster, mib: number): Promise<Outcome> {
  const db = await cluster.connect();
  const late = new RecordingWatcher(db, 'lagging watch', { prefix: '', from: 2, previous: true });
  const beside = new RecordingWatcher(db, 'up-to-date watch', { prefix: '', from: 2 });
  const writers = new Writers(db, { lanes: LANES, valueBytes: LARGE_BYTES });
  late.pause();
  await written(writers, mib);
  const behind = beside.through;
  const begunAt = performance.now();
  late.goOn();
  await late.heard(behind, WAIT_TIMEOUT_MS);
  const caughtUpMs = performance.now() - begunAt;

  late.pause();
  await written(writers, 8);
  await db.compact(beside.through);
  // Trimmed history is removed in the background, and a watch that is behind only notices when it continues.
  await written(writers, 1);
  late.goOn();
  await waitFor('the lagging watch to restart', () => untilTrue(late.restarts > 0), WAIT_TIMEOUT_MS);
  return await verifyWatches([late, beside], writers, { 'MiB behind': mib, 'caught up in, ms': caughtUpMs });
}

/** A client knows only one node. That node is paused until it needs a snapshot from the others. */
export async function snapshotInstalled(cluster: Cluster): Promise<Outcome> {
  const [node] = await cluster.followers();
  if (node === undefined) throw new Error('the cluster has no follower');
  const db = await cluster.connect();
  const own = await cluster.connect({ discover: false, only: [node] });
  const watches = [
    ...followers(db, 2),
    new RecordingWatcher(own, `watch pinned to ${node.id}`, { prefix: '', from: 2 }),
  ];
  const writers = new Writers(db, { lanes: LANES, valueBytes: 1_024 });
  await waitFor('the first writes', () => untilTrue(writers.count > 20));
  const leader = await cluster.leader();
  node.pause();
  // Data that was sent before still reaches the node when it resumes.
  const sentIndex = await waitFor('the leader to disconnect the paused node', async () => {
    const { members, lastIndex } = await leader.status();
    return members.some(({ id, linked }) => id === node.id && !linked) ? lastIndex : undefined;
  });
  await waitFor(
    'the other nodes to compact the entries that it is missing',
    async () => ((await leader.status()).logBaseIndex > sentIndex ? true : undefined),
    WAIT_TIMEOUT_MS,
  );
  node.resume();
  await waitFor(
    'a snapshot to be installed',
    () => (node.log.some((line) => line.includes('installed a snapshot')) ? true : undefined),
    WAIT_TIMEOUT_MS,
  );
  return await verifyWatches(watches, writers, {});
}

/** Starts many watches of one key each on one node, and writes to some of the keys. */
export async function manyWatches(
  cluster: Cluster,
  connections: number,
  watchesEach: number,
): Promise<Outcome> {
  const [node] = await cluster.followers();
  if (node === undefined) throw new Error('the cluster has no follower');
  const db = await cluster.connect({ discover: false, only: [node] });
  const before = await residentBytes(node.pid);
  const from = (await db.put('first', '')).revision + 1;
  const beside = new RecordingWatcher(db, 'watch of all keys', { prefix: '', from });
  using crowd = await WatcherPool.start(node.client, { connections, watchesEach, from });
  const grownMib = ((await residentBytes(node.pid)) - before) / MIB;
  const told = new Map<string, number>();
  const acknowledgedAt = new Map<number, number>();
  const all = connections * watchesEach;
  // Takes every seventh key. No size is a multiple of seven, so all chosen keys are different.
  const keys = Array.from({ length: Math.min(MAX_TOLD, all) }, (_, count) => {
    const place = (count * 7) % all;
    return WatcherPool.key(place % connections, Math.floor(place / connections));
  });
  const write = async (): Promise<void> => {
    for (let key = keys.pop(); key !== undefined; key = keys.pop()) {
      const { revision } = await db.put(key, 'x');
      told.set(key, revision);
      acknowledgedAt.set(revision, performance.timeOrigin + performance.now());
    }
  };
  await Promise.all(Array.from({ length: LANES }, write));
  await beside.heard(Math.max(...told.values()));
  await beside.stop();
  const { heard, ended } = await crowd.waitForEvents(told.size);
  const wrong = heard.filter(([key, revision]) => told.get(key) !== revision);
  const lateMs = heard.map(([, revision, at]) => at - (acknowledgedAt.get(revision) ?? 0));
  return {
    revisions: told.size,
    watchMismatches: [
      ...ended,
      ...wrong.map(([key, revision]) => `${key} was told of ${revision}`),
      ...(heard.length === told.size
        ? []
        : [`${told.size} were written to, and ${heard.length} heard of it`]),
    ],
    figures: {
      watches: all,
      'MiB that the node grew': grownMib,
      'heard after the acknowledgement, p99, ms': percentile(lateMs, 0.99),
    },
  };
}

async function verifyWatches(
  watches: readonly RecordingWatcher[],
  writers: Writers,
  figures: Outcome['figures'],
): Promise<Outcome> {
  const made = await writers.stop();
  for (const watch of watches) await watch.heard(made.at(-1)?.revision ?? 0, WAIT_TIMEOUT_MS);
  for (const watch of watches) await watch.stop();
  return { revisions: made.length, watchMismatches: watchMismatches(watches, made), figures };
}

/** Waits until this amount of further data is acknowledged. */
async function written(writers: Writers, mib: number): Promise<void> {
  const enough = writers.count + (mib * MIB) / LARGE_BYTES;
  await waitFor(`${mib} MiB to be written`, () => untilTrue(writers.count >= enough), WAIT_TIMEOUT_MS);
}

/** Returns a node that serves at least one of the watches, when all of them are served. */
async function serving(cluster: Cluster, watches: readonly RecordingWatcher[]): Promise<LocalNode> {
  await waitFor('nodes for all watches', () => untilTrue(watches.every(({ node }) => node !== null)));
  const served = watches.map(({ node }) => node);
  const found = cluster.nodes.find(({ id, alive, paused }) => alive && !paused && served.includes(id));
  if (found === undefined) throw new Error(`no running node serves a watch: ${served.join()}`);
  return found;
}

/** Waits until the node serves none of the watches, and returns how long that took. */
async function left(gone: LocalNode, watches: readonly RecordingWatcher[]): Promise<number> {
  const began = performance.now();
  await waitFor(`watches to leave ${gone.id}`, () =>
    untilTrue(watches.every(({ node }) => node !== gone.id)),
  );
  return performance.now() - began;
}

async function connectedTo(db: Database, id: string): Promise<void> {
  await waitFor(`a connection to ${id}`, () =>
    untilTrue(db.status().endpoints.some(({ node, state }) => node === id && state === 'connected')),
  );
}

function untilTrue(holds: boolean): true | undefined {
  return holds ? true : undefined;
}
