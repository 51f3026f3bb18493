/** The types of scenarios and of their reports. */
import type { FaultableCluster, FaultName } from '../../support/faults/faultable-cluster.ts';
import type { ScenarioContext } from './scenario-context.ts';
import type { WorkloadOptions } from './workload.ts';

export interface Scenario {
  /** Its number in docs/internals/fault-matrix.md. */
  readonly row: number;
  /** The fault, for the published table. With `row`, it is the scenario's key in matrix/results.json. */
  readonly name: string;
  /** What must hold besides the safety checks of every scenario, for the published table. */
  readonly guarantee: string;
  readonly nodes: 3 | 5;
  readonly needs: readonly FaultName[];
  /** A run with fewer operations misses a bound on throughput. */
  readonly minOperations: number;
  /** The time limit of a run, if the default is too short. */
  readonly maxSeconds?: number;
  readonly load?: Partial<WorkloadOptions>;
  /**
   * Whether watches run and are checked during the scenario. The check takes time in proportion to keys times
   * revisions. @default true
   */
  readonly watched?: boolean;
  /** Additional arguments for each `quorate start`. */
  readonly args?: readonly string[];
  /** Whether the nodes use TLS. @default false */
  readonly secured?: boolean;
  readonly run: (context: ScenarioContext) => Promise<void>;
}

export interface ClusterPlan {
  readonly nodes: number;
  readonly args: readonly string[];
  /** Gives each node a disk that can be filled. */
  readonly ownDisks?: boolean;
  readonly secured?: boolean;
}

export type StartCluster = (plan: ClusterPlan) => Promise<FaultableCluster>;

export interface Measure {
  readonly what: string;
  readonly value: number;
  readonly unit: 'ms' | '%' | '';
  readonly atMost: number | null;
  readonly atLeast: number | null;
}

/** The cluster does not support what the scenario needs. */
export interface Skipped {
  readonly type: 'skipped';
  readonly why: string;
}

export interface Report {
  readonly type: 'completed';
  readonly scenario: Scenario;
  readonly operations: number;
  readonly acknowledged: number;
  readonly rejected: number;
  readonly unknown: number;
  /** The longest time without an acknowledged write, between the first and the last one. */
  readonly longestGapMs: number;
  /** The number of terms with a leader, without the first one. */
  readonly leaderChanges: number;
  /**
   * The longest delay of a timer on this machine. Upper bounds in milliseconds are raised by `LATE_STEPS`
   * times this value (scenario-context.ts).
   */
  readonly machineLateMs: number;
  readonly measures: readonly Measure[];
  /** One sentence for each violation of safety or progress. A single one fails the test. */
  readonly violations: readonly string[];
  /** One sentence for each missed bound on time, throughput or a count. See test/support/trials/trials.ts. */
  readonly misses: readonly string[];
  readonly seconds: number;
}

/** Returns the violations and the missed bounds of a run. */
export function failuresIn({ violations, misses }: Report): readonly string[] {
  return [...violations, ...misses];
}

/**
 * The default upper limit of the election timeout. Most time limits of the fault matrix are multiples of it.
 */
export const E_MS = 600;
