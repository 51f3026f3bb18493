import { expect, test } from 'vitest';

import { World } from './bootstrap-world.ts';

const VOTERS = ['a', 'b', 'c'];
const PLACES = { a: 'a', b: 'b', c: 'c' };

/** Returns the cluster id on each disk, or null. */
function clusterIds(world: World): (string | null)[] {
  return [...world.places.values()].map(({ disk }) => disk.genesis?.clusterId ?? null);
}

function bootstrapped(): World {
  const world = new World(VOTERS, PLACES);
  world.settle();
  return world;
}

function stop(world: World, ...places: readonly string[]): void {
  for (const place of places) if (world.place(place).process !== null) world.take({ type: 'crash', place });
}

function wipe(world: World, ...places: readonly string[]): void {
  stop(world, ...places);
  for (const place of places) world.take({ type: 'wipe', place });
}

/** Takes the first step of a kind that is possible now. */
function take(world: World, type: string, place: string): void {
  const step = world.possible().find((each) => each.type === type && 'place' in each && each.place === place);
  if (step === undefined) throw new Error(`${type} ${place} is not possible`);
  world.take(step);
}

function isStoring(world: World, place: string): boolean {
  return (world.place(place).process?.storing ?? null) !== null;
}

/** Runs without faults until this machine has a write in progress. */
function runUntilStoring(world: World, place: string): void {
  for (let step = 0; step < 500 && !isStoring(world, place); step += 1) {
    const next = world
      .possible()
      .find(({ type }) => ['start', 'dial', 'deliver', 'notice', 'init'].includes(type));
    if (next === undefined) break;
    world.take(next);
  }
  expect(isStoring(world, place)).toBe(true);
}

test('three new nodes form one cluster, and its durable genesis record lists all their incarnations', () => {
  const world = bootstrapped();
  const [first] = clusterIds(world);
  expect(clusterIds(world)).toEqual([first, first, first]);
  expect(world.durable[0]).toEqual({
    clusterId: first,
    clusterName: 'same',
    voters: VOTERS.map((id) => ({ id, incarnation: world.place(id).disk.incarnation })),
  });
  expect(world.rejections).toEqual([]);
});

test('a single voter waits for init, and then forms its cluster alone', () => {
  const world = new World(['a'], { a: 'a' });
  world.take({ type: 'start', place: 'a' });
  expect(isStoring(world, 'a')).toBe(false);
  take(world, 'init', 'a');
  take(world, 'stored', 'a');
  expect(world.place('a').process?.state.phase).toBe('bootstrapped');
});

test('no cluster is formed while a voter is missing', () => {
  for (const missing of VOTERS) {
    const world = new World(VOTERS, PLACES);
    for (let step = 0; step < 500; step += 1) {
      const next = world.possible().find((each) => {
        if (each.type === 'start') return each.place !== missing;
        return each.type === 'dial' || each.type === 'deliver';
      });
      if (next === undefined) break;
      world.take(next);
    }
    for (const place of VOTERS) if (place !== missing) world.take({ type: 'init', place });
    expect(world.possible().filter(({ type }) => type === 'deliver')).toEqual([]);
    expect([...world.places.values()].map(({ process }) => process?.storing ?? null)).toEqual([
      null,
      null,
      null,
    ]);
  }
});

test('after a restart of all nodes, the cluster is the same', () => {
  const world = bootstrapped();
  const before = clusterIds(world);
  stop(world, ...VOTERS);
  world.settle();
  expect(clusterIds(world)).toEqual(before);
});

test.each([
  { wiped: ['a'], left: ['b', 'c'] },
  { wiped: ['c'], left: ['a', 'b'] },
  { wiped: ['a', 'b'], left: ['c'] },
  { wiped: ['b', 'c'], left: ['a'] },
])('wiped nodes $wiped are rejected by their cluster and form no new cluster', ({ wiped, left }) => {
  for (const restartOthers of [false, true]) {
    const world = bootstrapped();
    const [before] = clusterIds(world);
    wipe(world, ...wiped);
    if (restartOthers) stop(world, ...left);
    world.settle();
    for (const place of wiped) expect(world.place(place).disk.genesis).toBe(null);
    for (const place of left) expect(world.place(place).disk.genesis?.clusterId).toBe(before);
    expect(new Set(world.rejections)).toEqual(new Set(['MEMBER_UNKNOWN']));
  }
});

test('after all nodes are wiped, init forms a new cluster', () => {
  const world = bootstrapped();
  const [before] = clusterIds(world);
  wipe(world, ...VOTERS);
  world.settle();
  const [after] = clusterIds(world);
  expect(after).not.toBe(null);
  expect(after).not.toBe(before);
  expect(clusterIds(world)).toEqual([after, after, after]);
});

test('if the first node crashes before the genesis record is durable, one cluster forms after its restart', () => {
  const world = new World(VOTERS, PLACES);
  runUntilStoring(world, 'a');
  take(world, 'crash', 'a');
  expect(world.durable).toEqual([]);
  world.settle();
  const [first] = clusterIds(world);
  expect(clusterIds(world)).toEqual([first, first, first]);
});

test('if the first node crashes after the genesis record is durable, all nodes get that record after its restart', () => {
  const world = new World(VOTERS, PLACES);
  runUntilStoring(world, 'a');
  take(world, 'crashWhileStoring', 'a');
  const [drawn] = clusterIds(world);
  expect(drawn).not.toBe(null);
  world.settle();
  expect(clusterIds(world)).toEqual([drawn, drawn, drawn]);
});

test('if the first node is wiped after a peer stored the genesis record, the others reject it and keep the cluster', () => {
  const world = new World(VOTERS, PLACES);
  runUntilStoring(world, 'a');
  take(world, 'stored', 'a');
  runUntilStoring(world, 'b');
  take(world, 'stored', 'b');
  const drawn = world.place('b').disk.genesis?.clusterId;
  wipe(world, 'a');
  world.settle();
  expect(clusterIds(world)).toEqual([null, drawn, drawn]);
  expect(world.rejections).toContain('MEMBER_UNKNOWN');
});

test('a member that missed the genesis record gets it from another member while the first node is down', () => {
  const world = new World(VOTERS, PLACES);
  runUntilStoring(world, 'a');
  take(world, 'stored', 'a');
  runUntilStoring(world, 'b');
  take(world, 'crashWhileStoring', 'b');
  stop(world, 'a', 'c');
  const drawn = world.place('b').disk.genesis?.clusterId;
  for (const place of ['b', 'c']) world.take({ type: 'start', place });
  for (let step = 0; step < 100; step += 1) {
    const next = world.possible().find(({ type }) => ['dial', 'deliver', 'stored'].includes(type));
    if (next === undefined) break;
    world.take(next);
  }
  expect(world.place('c').disk.genesis?.clusterId).toBe(drawn);
});

test('a data directory that was copied before the cluster was formed does not lead to a second cluster id', () => {
  const world = new World(VOTERS, PLACES);
  world.clone('b', 'b-copy');
  // The copies keep replacing each other's connections, so `settle` alone would never get to init.
  for (const place of VOTERS) world.take({ type: 'start', place });
  for (let step = 0; step < 100 && !isStoring(world, 'a'); step += 1) {
    const next = world.possible().find(({ type }) => ['dial', 'deliver', 'init'].includes(type));
    if (next !== undefined) world.take(next);
  }
  world.settle();
  const ids = new Set(clusterIds(world).filter((id) => id !== null));
  expect(ids.size).toBe(1);
});

test('two clusters with the same name stay separate and reject each other', () => {
  const world = new World(VOTERS, { a: 'a', b: 'b', c: 'c', a2: 'a', b2: 'b', c2: 'c' });
  const within = (side: readonly string[]): void => {
    for (const place of side) world.take({ type: 'start', place });
    for (let step = 0; step < 500; step += 1) {
      const next = world.possible().find((each) => {
        if (each.type === 'dial') return side.includes(each.to) && side.includes(each.place);
        return each.type === 'deliver' || each.type === 'stored' || each.type === 'init';
      });
      if (next === undefined) break;
      world.take(next);
    }
  };
  within(['a', 'b', 'c']);
  within(['a2', 'b2', 'c2']);
  const [one, , , two] = clusterIds(world);
  expect(clusterIds(world)).toEqual([one, one, one, two, two, two]);
  expect(one).not.toBe(two);
  expect(world.rejections).toEqual([]);
  // A member is disconnected, and then gets the addresses of the other cluster.
  stop(world, 'b');
  world.take({ type: 'start', place: 'b' });
  world.take({ type: 'dial', place: 'b', to: 'c2' });
  for (const step of world.possible()) if (step.type === 'deliver') world.take(step);
  expect(world.rejections).toEqual(['WRONG_CLUSTER']);
  expect(clusterIds(world)).toEqual([one, one, one, two, two, two]);
});
