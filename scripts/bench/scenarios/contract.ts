/** What a workload is, and what its scenario is given. */
import type { Contender, Instance } from '../contenders/contract.ts';
import type { FigureName, Figures } from '../figure-names.ts';
import type { WarmGenerator } from '../generator.ts';
import type { Order } from '../load-protocol.ts';

export interface Trial {
  /** The name of the contender. */
  readonly name: string;
  readonly contender: Contender;
  readonly instance: Instance;
  /** The load generator, which the workloads of this cluster share. */
  readonly generator: WarmGenerator;
  readonly warmupMs: number;
  readonly measureMs: number;
  /** The size factor of the workloads that count keys: 1, or less for a quick run. */
  readonly scale: number;
}

export interface Workload {
  /** The name for `--workloads`. */
  readonly name: string;
  /** The name in the report. */
  readonly about: string;
  /** The figures for the overview. */
  readonly compared: readonly [FigureName, ...FigureName[]];
  /** Workloads with the same value here share one cluster. */
  readonly cluster: string;
  readonly phase: (typeof PHASES)[number];
  /** Returns figures by the names in figure-names.ts. */
  readonly run: (trial: Trial) => Promise<Figures>;
  /** The number of nodes. The default is 3. */
  readonly nodes?: number;
  /** The load of a steady workload. */
  readonly order?: Partial<Order>;
  /** Whether the workload measures the throughput of a warm cluster (take-turns.ts). */
  readonly isSteady?: boolean;
  /** Whether the servers run under contenders/delay-fsync.c. */
  readonly canDelayFsync?: boolean;
  /** Whether etcd runs with Quorate's default heartbeat interval and election timeout. */
  readonly hasQuorateTimeouts?: boolean;
  /** The same workload without mTLS and RBAC. Set only if the cluster uses them. */
  readonly plain?: Workload;
  readonly onlyQuorate?: true;
  /** The workload that measures the same for etcd, and is not run a second time. */
  readonly forEtcd?: string;
}

/**
 * The order in which the workloads of one cluster run. The keys are written before `gets`. Single requests
 * follow the concurrent ones, which get the code compiled sooner. Idle cost is measured before the puts,
 * after which the faster contender would have more history in memory.
 */
export const PHASES = [
  'new',
  'first load',
  'gets',
  'single gets',
  'idle',
  'puts',
  'single puts',
  'transfers',
] as const;
