/**
 * Tests with complete nodes and clients what the core guarantees for partially connected networks and
 * partially failed leaders (Omni-Paxos).
 */
import { describe, expect, test } from 'vitest';

import { RandomSource } from '../../../../src/base/seeded-random.ts';
import type { Links } from '../../../support/connectivity.ts';
import { allLinks, hasHub, linksByBits, star } from '../../../support/connectivity.ts';
import { E_MS, LinkedCluster } from './linked-cluster.ts';

const WORKING_MS = 4 * E_MS;
/** Too short for an election to begin, and long enough for clients to write. */
const MAX_REPLICATION_LAG_MS = E_MS / 4;
const SETTLED_MS = 4 * E_MS;
const STABLE_MS = 6 * E_MS;

const THREE = ['A', 'B', 'C'];
const FIVE = ['A', 'B', 'C', 'D', 'E'];

/** Maps the names in a test to the nodes of a run. A is the leader when the links change. */
type Named = ReadonlyMap<string, string>;

function idOf(named: Named, name: string): string {
  const id = named.get(name);
  if (id === undefined) throw new RangeError(`nobody is called ${name}`);
  return id;
}

function renamed(links: Links, named: Named): Links {
  return new Set([...links].map((each) => each.replaceAll(/[A-E]/gu, (name) => idOf(named, name))));
}

async function workingCluster(seed: number, names: readonly string[]): Promise<[LinkedCluster, Named]> {
  const cluster = new LinkedCluster(seed, names.length);
  await cluster.run(WORKING_MS);
  const { leadership } = cluster;
  if (leadership === null) throw new Error(`seed ${seed}: nobody leads\n${cluster.recentTrace}`);
  const ids = [leadership.leader, ...cluster.ids.filter((id) => id !== leadership.leader)];
  return [cluster, new Map(names.map((name, place) => [name, ids[place] ?? '']))];
}

/** Begins when the fault has taken effect. Returns the leader. */
async function expectOneStableLeader(cluster: LinkedCluster, what: string): Promise<string | undefined> {
  const settledAtMs = cluster.nowMs;
  const tell = (broken: string): string => `${what}: ${broken}\n${cluster.recentTrace}`;
  await cluster.run(SETTLED_MS);
  const { leadership } = cluster;
  expect(leadership, tell('nobody leads after 4 E')).not.toBeNull();
  const served = cluster.served.some(({ callMs }) => callMs >= settledAtMs);
  expect(served, tell('no client was served within 4 E')).toBe(true);
  await cluster.run(STABLE_MS);
  expect(cluster.leadership, tell('leadership moves on')).toEqual(leadership);
  expect(cluster.leaders, tell('others lead too')).toHaveLength(1);
  const last = cluster.served.at(-1)?.returnMs ?? 0;
  expect(cluster.nowMs - last, tell('clients are not served any more')).toBeLessThan(E_MS);
  return leadership?.leader;
}

/** A leads, these nodes fall behind, and only these links remain. Returns the name of the next leader. */
async function settle(
  seed: number,
  names: readonly string[],
  links: Links,
  behind: string,
): Promise<string | undefined> {
  const [cluster, named] = await workingCluster(seed, names);
  const cutOff = behind.split('').map((name) => idOf(named, name));
  await cluster.isolateFor(cutOff, MAX_REPLICATION_LAG_MS);
  cluster.setLinks(renamed(links, named));
  const what = `seed ${seed}, only ${[...links].join(' ')}, "${behind}" behind`;
  const leader = await expectOneStableLeader(cluster, what);
  return names.find((name) => named.get(name) === leader);
}

function textOf(links: Links): string {
  return [...links].toSorted().join(' ');
}

/** B and C are interchangeable until the links change, so one of two mirrored graphs is sufficient. */
function graphsOfThree(): readonly Links[] {
  const mirror: Named = new Map([
    ['A', 'A'],
    ['B', 'C'],
    ['C', 'B'],
  ]);
  return Array.from({ length: 64 }, (_, bits) => linksByBits(THREE, bits)).filter(
    (links) => hasHub(THREE, links) && textOf(links) <= textOf(renamed(links, mirror)),
  );
}

/** The tests take ten seconds on an idle machine, and many times that on a busy one. */
const LONG = { timeout: 240_000 };

describe('a cluster has one stable leader and serves clients within four election timeouts', LONG, () => {
  test('in every graph of three nodes in which two are connected in both directions', {
    tags: ['long'],
  }, async () => {
    const graphs = graphsOfThree();
    expect(graphs).toHaveLength(21);
    for (const [seed, links] of graphs.entries()) {
      await settle(seed, THREE, links, ['', 'B', 'C'][seed % 3] ?? '');
    }
  });

  test('in sampled graphs of five nodes in which one is connected with two others in both directions', {
    tags: ['long'],
  }, async () => {
    const draws = new RandomSource(5).stream('graphs');
    for (let count = 0; count < 10;) {
      const density = draws.between(30, 80);
      const links = new Set([...allLinks(FIVE)].filter(() => draws.chance(density)));
      if (!hasHub(FIVE, links)) continue;
      count += 1;
      await settle(count, FIVE, links, draws.pick(['', 'B', 'BC']));
    }
  });

  test('when the leader keeps only the link to the node that is connected with all others (quorum loss)', {
    tags: ['long'],
  }, async () => {
    expect(await settle(1, FIVE, star(FIVE, 'C'), '')).toBe('C');
    expect(await settle(2, FIVE, star(FIVE, 'C'), 'BD')).toBe('C');
  });

  test('when only one node is connected with a majority, its log is old, and the leader is down (constrained election)', {
    tags: ['long'],
  }, async () => {
    const links = new Set([...star(FIVE, 'C')].filter((each) => !each.includes('A')));
    expect(await settle(1, FIVE, links, 'C')).toBe('C');
    expect(await settle(2, FIVE, links, 'BC')).toBe('C');
  });

  test.each(THREE)('when the links form a chain with %s in its middle', async (middle) => {
    await settle(1, THREE, star(THREE, middle), '');
    await settle(2, THREE, star(THREE, middle), 'B');
  });

  test('when the disk of the leader hangs', async () => {
    const [cluster, named] = await workingCluster(1, THREE);
    cluster.stallDisk(idOf(named, 'A'));
    expect(await expectOneStableLeader(cluster, 'stuck disk')).not.toBe(idOf(named, 'A'));
  });

  test('when the event loop of the leader hangs, and when it resumes', async () => {
    const [cluster, named] = await workingCluster(1, THREE);
    const stuck = cluster.node(idOf(named, 'A'));
    stuck.pause(SETTLED_MS + E_MS);
    expect(await expectOneStableLeader(cluster, 'stuck loop')).not.toBe(stuck.id);
  });
});
