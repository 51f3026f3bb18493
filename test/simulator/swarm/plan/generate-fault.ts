/** Generates one fault of a given kind, with random parameters. */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import { INITIAL_FEATURE_LEVEL, LEVEL_0_4, LEVEL_0_5 } from '../../../../src/wire/versions.ts';
import { WRONG_CLOCK_ERRORS_MS } from '../../model/time-of-day.ts';
import type { FaultKind, FaultSpec, FaultTarget } from './faults.ts';
import { SPARE_NODE_COUNT } from './faults.ts';

const MAX_ZONES = 3;

export function generateFaultSpec(
  kind: FaultKind,
  draws: RandomStream,
  size: number,
  target: FaultTarget = randomTarget(draws, size),
): FaultSpec {
  switch (kind) {
    case 'crash':
      return { kind, target, crashKind: draws.pick(['kill', 'power cut']) };
    case 'left behind':
      return { kind, target, crashKind: draws.pick(['kill', 'power cut']) };
    case 'crash at step':
      return { kind, target, crashKind: draws.pick(['kill', 'power cut']), steps: draws.between(1, 40) };
    case 'crash in truncation':
      return {
        kind,
        target: 'leader',
        crashKind: draws.pick(['kill', 'power cut']),
        steps: draws.between(1, 3),
        downMs: draws.pick([1, 100, 1_000]),
      };
    case 'partition':
      return { kind, group: randomNodeSubset(draws, size), clientsToo: draws.chance(40) };
    case 'isolate':
      return { kind, target, way: draws.pick(['both', 'both', 'in', 'out']) };
    case 'stale leader':
      return {
        kind,
        target: 'leader',
        rate: draws.pick([0.05, 0.2, 0.5]),
        slowMs: draws.pick([0, 50, 400]),
        companions: draws.below((size - 1) >> 1),
      };
    case 'bridge': {
      const bridge = draws.below(size);
      return { kind, bridge, group: randomNodeSubset(draws, size).filter((node) => node !== bridge) };
    }
    case 'one-way':
      return { kind, pairs: generateDirectedLinks(draws, size) };
    case 'slow links':
      return {
        kind,
        pairs: generateDirectedLinks(draws, size),
        lateMs: draws.pick([50, 200, 500, 1_500]),
        clientsToo: draws.chance(50),
      };
    case 'slow shutdown':
      return {
        kind,
        target: 'leader',
        group: randomNodeSubset(draws, size),
        lateMs: draws.pick([50, 200, 500]),
      };
    case 'late copies':
      return { kind, percent: draws.pick([5, 20, 50]), lateMs: draws.pick([50, 300, 2_000]) };
    case 'lost responses':
      return { kind, percent: draws.pick([5, 30, 60]) };
    case 'resets':
      return { kind, target, everyMs: draws.pick([20, 100, 400]) };
    case 'stalled clients':
      return { kind, machines: [0, 1, 2, 3, 4, 5].filter(() => draws.chance(50)) };
    case 'low disk':
      return { kind, target, companions: draws.below(size), share: draws.pick([0.9, 0.9, 0.4, 0.2, 0.1]) };
    case 'copied directory':
      return { kind, target, of: draws.pick(['itself', 'itself', 'itself', 'another']) };
    case 'flap':
      return { kind, target, everyMs: draws.pick([20, 100, 400, 1_500]) };
    case 'lossy network':
      return { kind, linkQuality: generateLinkQuality(draws) };
    case 'slow disk':
      return {
        kind,
        target,
        faults: {
          slowSyncPercent: draws.pick([5, 30, 100]),
          slowSyncMs: { minMs: 5, maxMs: draws.pick([50, 400, 2_000]) },
        },
      };
    case 'failing disk':
      return {
        kind,
        target,
        faults: draws.chance(50) ? { full: true } : { writeErrorPercent: 20, readErrorPercent: 10 },
      };
    case 'clock':
      return { kind, target, rate: draws.pick([0.5, 0.9, 1.1, 2]) };
    case 'clock jump':
      return { kind, target, aheadMs: draws.pick([100, 1_000, 60_000, 3_600_000]) };
    case 'corruption':
      return { kind, target, ...generateCorruption(draws) };
    case 'flood':
      return { kind, everyMs: draws.pick([100, 250, 500]) };
    case 'broken transfer':
      return {
        kind,
        target,
        end: draws.pick(['sender', 'receiver']),
        how: draws.pick(['stop', 'kill', 'power cut']),
        chunks: draws.between(1, 4),
        downMs: draws.pick([1, 100, 1_000]),
      };
    case 'lying disk':
      return { kind, target, steps: draws.between(1, 40), beyond: draws.pick([1, 1, 4]) };
    case 'other members':
      return { kind, target: draws.chance(50) ? size + draws.below(SPARE_NODE_COUNT) : target };
    case 'other version':
      return { kind, target, maxLevel: draws.pick([INITIAL_FEATURE_LEVEL, LEVEL_0_4, LEVEL_0_5, LEVEL_0_5]) };
    case 'wrong clock':
      return {
        kind,
        node: typeof target === 'number' ? target : 0,
        errorMs: draws.pick(WRONG_CLOCK_ERRORS_MS),
      };
    case 'emptied directories':
      return { kind, group: draws.chance(25) ? allNodeNumbers(size) : randomNodeSubset(draws, size) };
    case 'older copies':
      return { kind, ...generateDirectoryRollback(draws, size) };
    case 'recover':
      return { kind, ...generateRecovery(draws, size) };
    case 'other rules':
    case 'import':
    case 'queue':
    case 'outages':
    case 'locks':
    case 'range transactions':
    case 'fleet':
    case 'expensive requests':
    case 'faulty minority':
    case 'paused clients':
    case 'stale reads':
    case 'write order':
      return { kind };
    case 'impaired nodes':
      throw new Error('this kind combines other faults, and is generated by generateImpairments');
    case 'restored backup':
      return { kind, ...generateRestoredNodes(draws, size), times: draws.between(1, 2) };
    case 'zone down':
      return { kind, zone: draws.below(MAX_ZONES), crashKind: draws.pick(['kill', 'power cut']) };
    case 'zone cut':
      return { kind, zone: draws.below(MAX_ZONES) };
    case 'other placement': {
      const first = draws.below(MAX_ZONES);
      return {
        kind,
        voters: allNodeNumbers(MAX_ZONES).map(() => draws.pick([0, 0, 1, 1, 2, 2, 3])),
        leaderZones: allNodeNumbers(draws.below(MAX_ZONES)).map((rank) => first + rank),
        replaceAfterMs: draws.pick([1_000, 1_000, 3_000, 30_000]),
      };
    }
    case 'growth':
    case 'second init':
    case 'rolling replacement':
    case 'replaced peers':
    case 'stop':
    case 'sleep':
    case 'clog':
    case 'stuck disk':
      return { kind, target };
    case 'ring':
      return { kind };
  }
}

function randomTarget(draws: RandomStream, size: number): FaultTarget {
  if (draws.chance(40)) return 'leader';
  return draws.chance(20) ? 'follower' : draws.below(size);
}

/** Returns a random subset of the node numbers that is neither empty nor the whole cluster. */
function randomNodeSubset(draws: RandomStream, size: number): readonly number[] {
  const group = allNodeNumbers(size).filter(() => draws.chance(50));
  if (group.length === 0 || group.length === size) return [draws.below(size)];
  return group;
}

function generateRecovery(
  draws: RandomStream,
  size: number,
): Omit<Extract<FaultSpec, { kind: 'recover' }>, 'kind'> {
  // With two zones, every second node is one of them.
  const half = allNodeNumbers(size).filter((node) => node % 2 === 1);
  if (size % 2 === 0 && draws.chance(30)) {
    return { group: half, others: 'cut off', crashAfterMs: 0, isOnBothSides: true };
  }
  const group = draws.pick([half, [draws.below(size)], randomNodeSubset(draws, size)]);
  const others = draws.pick([
    'connected',
    'cut off',
    'cut off',
    'cut off',
    'kill',
    'kill',
    'power cut',
  ] as const);
  return {
    group,
    others,
    crashAfterMs: draws.pick([0, 1_000, 3_000]),
    isOnBothSides: others === 'cut off' && draws.chance(60),
  };
}

function allNodeNumbers(size: number): readonly number[] {
  return Array.from({ length: size }, (_, i) => i);
}

function generateDirectoryRollback(
  draws: RandomStream,
  size: number,
): Omit<Extract<FaultSpec, { kind: 'older copies' }>, 'kind'> {
  const isApart = draws.chance(70);
  // The first node alone may have been the whole cluster when the first copies were made.
  if (draws.chance(25)) return { group: [0], behind: [], of: 'first', isApart };
  const of = draws.pick(['now', 'now', 'first'] as const);
  if (draws.chance(40)) {
    return {
      group: draws.chance(25) ? allNodeNumbers(size) : randomNodeSubset(draws, size),
      behind: [],
      of,
      isApart,
    };
  }
  // The smallest majority, of which some nodes get copies and the others miss writes.
  const first = draws.below(size);
  const majority = allNodeNumbers((size >> 1) + 1).map((position) => (first + position) % size);
  const copied = draws.between(1, majority.length);
  return { group: majority.slice(0, copied), behind: majority.slice(copied), of, isApart };
}

/** Restores on all nodes, on all but one that keeps running, or as a second cluster beside the first. */
function generateRestoredNodes(
  draws: RandomStream,
  size: number,
): Pick<Extract<FaultSpec, { kind: 'restored backup' }>, 'group' | 'members'> {
  const one = draws.below(size);
  return draws.pick([
    { group: allNodeNumbers(size + SPARE_NODE_COUNT), members: 'all' },
    { group: allNodeNumbers(size + SPARE_NODE_COUNT).filter((node) => node !== one), members: 'all' },
    { group: [one], members: 'group' },
    { group: randomNodeSubset(draws, size), members: 'group' },
  ] as const);
}

function generateDirectedLinks(draws: RandomStream, size: number): readonly (readonly [number, number])[] {
  const pairs: (readonly [number, number])[] = [];
  const percent = draws.pick([10, 30, 60]);
  for (let from = 0; from < size; from += 1) {
    for (let to = 0; to < size; to += 1) {
      if (from !== to && draws.chance(percent)) pairs.push([from, to]);
    }
  }
  return pairs;
}

function generateLinkQuality(
  draws: RandomStream,
): Extract<FaultSpec, { kind: 'lossy network' }>['linkQuality'] {
  return {
    minDelayMs: draws.pick([0.3, 5, 30]),
    delaySpreadMs: draws.pick([1, 20, 100]),
    lossPercent: draws.pick([0, 0, 5, 30]),
    messages: {
      dropped: draws.pick([0, 2, 20]),
      doubled: draws.pick([0, 2, 20]),
      delayed: draws.pick([0, 2, 20]),
      replayed: draws.pick([0, 2, 10]),
    },
  };
}

function generateCorruption(
  draws: RandomStream,
): Pick<Extract<FaultSpec, { kind: 'corruption' }>, 'corruption' | 'moment'> {
  const corruption = draws.pick([
    { kind: 'bit flip', of: 'record' },
    { kind: 'bit flip', of: 'record' },
    { kind: 'bit flip', of: 'newest block' },
    { kind: 'bit flip', of: 'newest block' },
    { kind: 'bit flip', of: 'file' },
    { kind: 'bit flip', of: 'snapshot' },
    { kind: 'lost record' },
    { kind: 'hole' },
    { kind: 'lost batches', behind: 1 },
    { kind: 'lost batches', behind: 1 },
    { kind: 'lost batches', behind: 4 },
    { kind: 'lost file' },
    { kind: 'lost log' },
    { kind: 'wiped' },
  ] as const);
  if (corruption.kind === 'lost batches' && corruption.behind === 1) {
    return { corruption, moment: 'after a vote' };
  }
  const isOfNewest = corruption.kind === 'bit flip' && corruption.of === 'newest block';
  return { corruption, moment: isOfNewest ? 'before the watermark' : 'at once' };
}
