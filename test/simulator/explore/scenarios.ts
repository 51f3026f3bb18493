import type { ExplorationBounds, SetupStep } from './bounds.ts';
import type { CoverageGoal } from './coverage.ts';

/** Bounds that are small enough to explore completely (docs/internals/simulator.md#the-model-checker). */
export interface ExplorationScenario extends ExplorationBounds {
  readonly name: string;
  /** The situations that the exploration must reach. */
  readonly goals: readonly CoverageGoal[];
}

const DEFAULTS = {
  nodes: 3,
  maxTerm: 2,
  proposals: 0,
  campaigns: 0,
  heartbeats: 0,
  crashes: 0,
  repeats: 0,
  catchUps: 0,
  reconfigurations: 0,
  reads: 0,
  transfers: 0,
} as const;

/** A leads term 1, and all `nodes` have committed its no-op. */
function electA(nodes: string): readonly SetupStep[] {
  return [
    ['campaign', 'A'],
    ['settle', nodes],
  ];
}

export const SCENARIOS: readonly ExplorationScenario[] = [
  { ...DEFAULTS, name: 'elections', campaigns: 2, goals: ['elected'] },
  {
    ...DEFAULTS,
    name: 'read-failover',
    // A has committed entry 2. B has the entry, but does not know that it is committed.
    setup: [
      ...electA('ABC'),
      ['propose', 'A'],
      ['deliver', 'A', 'B'],
      ['persist', 'AB'],
      ['deliver', 'B', 'A'],
      ['dropMessages'],
    ],
    candidates: 'B',
    campaigns: 1,
    reads: 1,
    goals: ['readConfirmed', 'readAtNewLeader', 'readAtDeposedLeader'],
  },
  {
    ...DEFAULTS,
    name: 'read-joint',
    nodes: 4,
    voters: 'ABC',
    // AD is a majority of the new voters, and BC is a majority of the old voters.
    setup: electA('ABCD'),
    partition: ['AD', 'BC'],
    targets: ['ABD'],
    reconfigurations: 1,
    campaigns: 1,
    reads: 1,
    goals: ['elected', 'readConfirmed', 'readAtDeposedLeader'],
  },
  {
    ...DEFAULTS,
    name: 'replace-voter',
    nodes: 4,
    voters: 'ABC',
    // Entry 2 is stored on ABD but not committed yet, so it can commit while the joint membership is pending.
    setup: [
      ...electA('ABCD'),
      ['propose', 'A'],
      ['deliver', 'A', 'BD'],
      ['persist', 'ABD'],
      ['reconfigure', 'A', 'ABD'],
      ['persist', 'A'],
      ['settle', 'AD'],
    ],
    partition: ['AB', 'AD', 'BC'],
    candidates: 'B',
    campaigns: 1,
    goals: ['committedBelowJoint', 'jointCommitted', 'electedInJoint', 'jointTruncated'],
  },
  {
    ...DEFAULTS,
    name: 'remove-leader',
    nodes: 2,
    setup: electA('AB'),
    targets: ['B'],
    reconfigurations: 1,
    campaigns: 1,
    crashes: 1,
    reads: 1,
    goals: ['leaderRemoved', 'restartedInJoint', 'electedInJoint', 'readConfirmedInJoint'],
  },
  {
    ...DEFAULTS,
    name: 'competing-changes',
    maxTerm: 3,
    // Only A has its change to the single voter A. B has just won term 2, and may start another change.
    setup: [
      ...electA('ABC'),
      ['reconfigure', 'A', 'A'],
      ['campaign', 'B'],
      ['persist', 'AB'],
      ['deliver', 'B', 'C'],
      ['persist', 'C'],
      ['deliver', 'C', 'B'],
      ['settle', 'AC'],
    ],
    partition: ['AC', 'BC'],
    candidates: 'A',
    targets: ['B', 'BC'],
    reconfigurations: 1,
    campaigns: 1,
    goals: ['changeRequestedBeforeNoopCommit', 'jointCommitted', 'electedInJoint'],
  },
  {
    ...DEFAULTS,
    name: 'pull-joint',
    // C lacks the joint membership that removes A, and can get it only from B.
    setup: [...electA('ABC'), ['reconfigure', 'A', 'BC'], ['deliver', 'A', 'B'], ['persist', 'AB']],
    partition: ['AB', 'BC'],
    candidates: 'C',
    catchUps: 1,
    campaigns: 1,
    reads: 1,
    crashes: 1,
    goals: ['pullAppendedJoint', 'electedInJoint', 'jointCommitted', 'readConfirmed', 'readAtDeposedLeader'],
  },
  {
    ...DEFAULTS,
    name: 'pull-truncates-joint',
    maxTerm: 4,
    // Only A has the joint membership at index 2, where B and C have committed the no-op of term 2.
    setup: [
      ...electA('ABC'),
      ['reconfigure', 'A', 'AC'],
      ['persist', 'A'],
      ['campaign', 'B'],
      ['settle', 'BC'],
      ['settle', 'AC'],
      ['dropMessages'],
    ],
    partition: ['AC', 'BC'],
    candidates: 'A',
    catchUps: 1,
    campaigns: 1,
    reads: 1,
    crashes: 1,
    goals: ['pullTruncatedJoint', 'elected', 'readConfirmed', 'readAtDeposedLeader'],
  },
  {
    ...DEFAULTS,
    name: 'transfer',
    setup: electA('ABC'),
    transfers: 2,
    crashes: 1,
    goals: ['transferVoteInTime', 'elected'],
  },
  {
    ...DEFAULTS,
    name: 'transfer-timeout',
    // A has asked C to take over, and the request is still in flight. The transfer times out at A's next
    // heartbeat.
    setup: [
      ...electA('ABC'),
      ['transfer', 'A', 'C'],
      ['heartbeat', 'A'],
      ['heartbeat', 'A'],
      ['settle', 'AB'],
    ],
    partition: ['AB', 'AC'],
    heartbeats: 1,
    proposals: 1,
    goals: [
      'transferVoteInTime',
      'transferTimedOut',
      'transferVoteAfterTimeout',
      'transferVoteLacksCommitted',
      'elected',
    ],
  },
];
