import { array, assert, nat, property } from 'fast-check';
import { expect, test } from 'vitest';

import type { Genesis } from '../../../../../src/wire/messages/peer-protocol.ts';
import { World } from './bootstrap-world.ts';
import type { Step } from './bootstrap-world-parts.ts';

/**
 * A membership record is created for certain directories. Two records with different ids for the same
 * directories would be two clusters with one set of votes.
 */
function oneIdForTheSameDirectories(world: World): void {
  const ids = new Map<string, string>();
  for (const genesis of world.durable) {
    const directories = JSON.stringify(genesis.voters);
    const known = ids.get(directories);
    if (known !== undefined && known !== genesis.clusterId) throw new Error(`two ids for ${directories}`);
    ids.set(directories, genesis.clusterId);
  }
}

function names({ voters }: Genesis, id: string, incarnation: string): boolean {
  return voters.some((voter) => voter.id === id && voter.incarnation === incarnation);
}

/** A directory stores a record only if the record names this directory. */
function recordsNameTheirDirectory(world: World): void {
  for (const { id, disk } of world.places.values()) {
    if (disk.genesis !== null && !names(disk.genesis, id, disk.incarnation)) {
      throw new Error(`${id} is not in its own`);
    }
  }
}

/** While no machine is copied, no second cluster begins as long as any disk has a record of the first one. */
function oneClusterOnAllDisks(world: World): void {
  const ids = new Set([...world.places.values()].flatMap(({ disk }) => disk.genesis?.clusterId ?? []));
  if (ids.size > 1) throw new Error(`two clusters on the disks: ${[...ids].join(', ')}`);
}

function noRecord(world: World): void {
  if (world.durable.length > 0) throw new Error('a cluster was bootstrapped');
}

const INVARIANTS = [oneIdForTheSameDirectories, recordsNameTheirDirectory, oneClusterOnAllDisks];
const FAULTS: ReadonlySet<string> = new Set(['crash', 'crashWhileStoring', 'wipe']);

interface Node {
  readonly history: readonly Step[];
  readonly faults: number;
  readonly dials: number;
  readonly inits: number;
}

/**
 * Explores every order of all events of two voters, up to a number of faults, connections and attempts of
 * init.
 */
function exploreAll(
  maxFaults: number,
  maxDials: number,
  maxInits: number,
): { readonly states: number; readonly bootstrapped: number } {
  const seen = new Set<string>();
  let bootstrapped = 0;
  let frontier: Node[] = [{ history: [], faults: 0, dials: 0, inits: 0 }];
  while (frontier.length > 0) {
    const next: Node[] = [];
    for (const node of frontier) {
      for (const step of replay(node.history).possible()) {
        const faults = node.faults + (FAULTS.has(step.type) ? 1 : 0);
        const dials = node.dials + (step.type === 'dial' ? 1 : 0);
        const inits = node.inits + (step.type === 'init' ? 1 : 0);
        if (faults > maxFaults || dials > maxDials || inits > maxInits) continue;
        const history = [...node.history, step];
        const world = replay(history);
        const key = `${faults} ${dials} ${inits} ${world.key()}`;
        if (seen.has(key)) continue;
        seen.add(key);
        hold(world, INVARIANTS, history);
        if (inits === 0) hold(world, [noRecord], history);
        if (world.durable.length > 1) bootstrapped += 1;
        next.push({ history, faults, dials, inits });
      }
    }
    frontier = next;
  }
  return { states: seen.size, bootstrapped };
}

function replay(history: readonly Step[]): World {
  const world = new World(['a', 'b'], { a: 'a', b: 'b' });
  for (const step of history) world.take(step);
  return world;
}

function hold(world: World, invariants: readonly ((world: World) => void)[], history: readonly Step[]): void {
  try {
    for (const invariant of invariants) invariant(world);
  } catch (error) {
    throw new Error(`broken by\n${history.map((step) => JSON.stringify(step)).join('\n')}`, { cause: error });
  }
}

// Guarantees: MEMBER-1
test('two voters form only one cluster, whichever of them crashes, is wiped or hangs at any moment', () => {
  const { states, bootstrapped } = exploreAll(2, 2, 2);
  // Ensures that clusters were formed in the exploration.
  expect(states).toBeGreaterThan(500);
  expect(bootstrapped).toBeGreaterThan(50);
});

const VOTERS = ['a', 'b', 'c'];

/** Faults are less frequent than normal steps, because otherwise no cluster would ever be formed. */
const WEIGHTS: Readonly<Record<Step['type'], number>> = {
  start: 8,
  dial: 8,
  deliver: 16,
  stored: 8,
  init: 8,
  greet: 0,
  notice: 4,
  crash: 1,
  crashWhileStoring: 2,
  wipe: 1,
};

/** Runs the simulation with a list of numbers. Each selects one of the possible steps. */
function run(
  world: World,
  picks: readonly number[],
  invariants: readonly ((world: World) => void)[],
  allowed: (step: Step) => boolean = () => true,
): void {
  const history: Step[] = [];
  for (const pick of picks) {
    const steps = world.possible().filter(allowed);
    let left = pick % steps.reduce((sum, { type }) => sum + WEIGHTS[type], 0);
    const step = steps.find(({ type }) => {
      left -= WEIGHTS[type];
      return left < 0;
    });
    if (step === undefined) return;
    history.push(step);
    world.take(step);
    hold(world, invariants, history);
  }
}

const picks = array(nat(1_000_000), { minLength: 60, maxLength: 300, size: 'max' });
/** The error contains the history. Finding a shorter one would take minutes. */
const STOP_AT_ONCE = { endOnFailure: true };

test('three voters form only one cluster in random orders of events', async () => {
  let bootstrapped = 0;
  await assert(
    property(picks, (choices) => {
      const world = new World(VOTERS, { a: 'a', b: 'b', c: 'c' });
      run(world, choices, INVARIANTS);
      if (world.durable.length > 1) bootstrapped += 1;
    }),
    { numRuns: 400, ...STOP_AT_ONCE },
  );
  expect(bootstrapped).toBeGreaterThan(50);
});

test('without wipes, all nodes are in one cluster after the faults are over', async () => {
  await assert(
    property(picks, (choices) => {
      const world = new World(VOTERS, { a: 'a', b: 'b', c: 'c' });
      run(world, choices, INVARIANTS, ({ type }) => type !== 'wipe');
      world.settle();
      const ids = [...world.places.values()].map(({ disk }) => disk.genesis?.clusterId ?? null);
      expect(ids).not.toContain(null);
      expect(new Set(ids).size).toBe(1);
    }),
    { numRuns: 200, ...STOP_AT_ONCE },
  );
});

test('one set of data directories never gets two cluster ids, despite copies and a cluster of the same name', async () => {
  let bootstrapped = 0;
  await assert(
    property(picks, (choices) => {
      const world = new World(VOTERS, { a: 'a', b: 'b', c: 'c', a2: 'a', b2: 'b', c2: 'c' });
      world.clone('b', 'b-copy');
      world.clone('c2', 'c2-copy');
      run(world, choices, [oneIdForTheSameDirectories, recordsNameTheirDirectory]);
      if (world.durable.length > 1) bootstrapped += 1;
    }),
    { numRuns: 300, ...STOP_AT_ONCE },
  );
  expect(bootstrapped).toBeGreaterThan(20);
});

// Guarantees: MEMBER-1
test('no order of events forms a cluster without init', async () => {
  await assert(
    property(picks, (choices) => {
      run(new World(VOTERS, { a: 'a', b: 'b', c: 'c' }), choices, [noRecord], ({ type }) => type !== 'init');
    }),
    { numRuns: 50, ...STOP_AT_ONCE },
  );
});

test.for(VOTERS)(
  'init at any node forms no cluster once %s has been greeted, also if it was connected before',
  async (greeted) => {
    await assert(
      property(picks, picks, (before, after) => {
        const world = new World(VOTERS, { a: 'a', b: 'b', c: 'c' });
        const keepsRunning = (step: Step): boolean => step.type !== 'crash' || step.place !== greeted;
        world.take({ type: 'start', place: greeted });
        run(world, before, [noRecord], (step) => step.type !== 'init' && keepsRunning(step));
        world.take({ type: 'greet', place: greeted });
        run(world, after, [noRecord], keepsRunning);
      }),
      { numRuns: 30, ...STOP_AT_ONCE },
    );
  },
);
