/** The measured workloads, with 100,000 keys of 16 bytes and by default values of 256 random bytes. */
import type { Contender } from './contenders/contract.ts';
import { etcdGenerator } from './contenders/etcd.ts';
import type { FigureName } from './figure-names.ts';
import { agedStore } from './scenarios/aged-store.ts';
import { catchUp } from './scenarios/catch-up.ts';
import { commandLine } from './scenarios/command-line.ts';
import { PHASES, type Workload } from './scenarios/contract.ts';
import { failover } from './scenarios/failover.ts';
import { growth } from './scenarios/growth.ts';
import { idle, idleAfterStart, idleWithLease } from './scenarios/idle.ts';
import { idleWorkers, jobs, type Workers } from './scenarios/jobs.ts';
import { largeStore, type StoreSize } from './scenarios/large-store.ts';
import { maintenance } from './scenarios/maintenance.ts';
import { overload } from './scenarios/overload.ts';
import { quietFleet } from './scenarios/quiet-fleet.ts';
import { type RequestsOrder, requests } from './scenarios/requests.ts';
import { slowLeader } from './scenarios/slow-leader.ts';
import { putsDuringTransfers } from './scenarios/transfers.ts';

/** The window of the workloads that measure a new cluster. */
const FIRST_LOAD = { warmupMs: 0, measureMs: 2_500 };

const W1 = steady('W1', 'sequential puts', { outstanding: 1 });
const W2 = steady('W2', '64 concurrent puts', { outstanding: 64 });
const W3 = steady('W3', '1,000 concurrent puts', { outstanding: 1_000 });
const R1 = steady('R1', 'sequential gets', { operation: 'get', outstanding: 1 });
const R2 = steady('R2', '256 concurrent gets', { operation: 'get', outstanding: 256 });
const F1: Workload = {
  ...onEmptyCluster('F1', 'leader failover', 'killMs', failover),
  compared: ['killMs', 'freezeMs', 'stopMs'],
};
export const MAINTENANCE: Workload = {
  name: 'U1',
  about: 'maintenance under load',
  compared: [
    'backupSeconds',
    'backupMaxMs',
    'followerRestartSeconds',
    'followerRestartMaxMs',
    'leaderKillSeconds',
    'leaderKillMaxMs',
    'replacementSeconds',
    'replacementMaxMs',
  ],
  cluster: 'U1',
  phase: 'new',
  run: maintenance,
};
const N2000 = ofFleet(2_000);

/** What `npm run bench` measures by default, in the order of the report. */
export const DEFAULT_WORKLOADS: readonly Workload[] = [
  W1,
  onNewCluster(W1),
  W2,
  onNewCluster(W2),
  R1,
  R2,
  ...[W1, W2, R1, R2].map(secured),
  {
    ...steady('V1', '64 concurrent puts, 16 KiB values', { outstanding: 64, valueBytes: 16_384 }),
    cluster: 'V1',
    phase: 'first load',
  },
  withGoClient(W1),
  withGoClient(W2),
  {
    name: 'I1',
    about: 'idle cluster, 100,000 keys',
    compared: ['idleCpuMs', 'rssMib'],
    cluster: 'shared',
    phase: 'idle',
    run: idle,
  },
  onEmptyCluster('S1', 'follower catch-up, 100,000 puts', 'caughtUpMs', catchUp),
  { ...F1, cluster: 'S1' },
  {
    ...F1,
    name: 'F1t',
    about: "leader failover, etcd with Quorate's timeouts",
    cluster: 'F1t',
    hasQuorateTimeouts: true,
  },
  {
    name: 'S2',
    about: '64 concurrent puts during catch-up or backup',
    compared: ['duringCatchUpPercent', 'duringBackupPercent'],
    cluster: 'shared',
    phase: 'transfers',
    run: putsDuringTransfers,
    onlyQuorate: true,
  },
  MAINTENANCE,
  ofLargeStore('D1', '1 million keys', { keys: 1_000_000, valueBytes: 256 }),
  ofLargeStore('D2', '1 GiB, 16 KiB values', { keys: 65_536, valueBytes: 16_384 }),
  ofQueue('Q2', 'job queue, 64 workers in one client', { clients: 1, concurrency: 64 }),
  {
    ...steady('K1', 'lock contention, 16 clients', { operation: 'lock', outstanding: 16, clients: 16 }),
    cluster: 'K1',
    phase: 'first load',
  },
  N2000,
];

export const WORKLOADS: readonly Workload[] = [
  ...DEFAULT_WORKLOADS,
  {
    name: 'A1',
    about: 'aged store',
    compared: ['restartSeconds', 'anonymousMib', 'backupMib', 'diskMib'],
    cluster: 'A1',
    nodes: 1,
    phase: 'new',
    run: agedStore,
  },
  withSlowLeader('F2', 200),
  withSlowLeader('F3', 1_500),
  steady('W2c', '64 clients with one put each', { outstanding: 64, clients: 64 }),
  steady('R2c', '64 clients with one get each', { operation: 'get', outstanding: 64, clients: 64 }),
  // Its keys are new ones, and expire while it runs. A cluster of its own keeps their history from the other
  // workloads.
  {
    ...steady('E1', '64 concurrent puts with a 0.5 s TTL', {
      outstanding: 64,
      keys: 'sequential',
      ttlMs: 500,
    }),
    cluster: 'E1',
    phase: 'first load',
    onlyQuorate: true,
  },
  {
    name: 'I1new',
    about: 'idle and empty, in the first three seconds',
    compared: ['idleCpuMs', 'rssMib'],
    cluster: 'shared',
    phase: 'new',
    run: idleAfterStart,
  },
  onEmptyCluster('L1', 'keep-alive of one 20 s lease', 'gibPerDay', idleWithLease),
  {
    name: 'C1',
    about: 'CLI: quorate get',
    compared: ['timesEmpty'],
    cluster: 'shared',
    phase: 'single gets',
    run: commandLine,
    onlyQuorate: true,
  },
  ofQueue('Q1', 'job queue, one worker', { clients: 1, concurrency: 1 }),
  ofQueue('Q3', 'job queue, 8 clients with one worker each', { clients: 8, concurrency: 1 }),
  ofQueue('Q4', 'job queue, 32 clients with one worker each', { clients: 32, concurrency: 1 }),
  {
    ...onEmptyCluster('Q5', 'one job at a time for 50 idle workers', 'requestsPerJob', idleWorkers),
    cluster: 'queue',
    onlyQuorate: true,
  },
  W3,
  steady('R3', '256 concurrent local gets, from any node', { operation: 'localGet', outstanding: 256 }),
  {
    ...steady('M1', '256 concurrent requests, 95 % gets and 5 % puts, Zipf keys', {
      operation: 'get',
      putShare: 0.05,
      keys: 'zipf',
      outstanding: 256,
    }),
    phase: 'puts',
  },
  {
    ...steady('X1', 'sequential puts with 100 watchers', { outstanding: 1, watchers: 100 }),
    compared: ['eventsPerSecond'],
  },
  {
    ...steady('X1b', '16 concurrent puts with 100 watchers', { outstanding: 16, watchers: 100 }),
    compared: ['eventsPerSecond'],
  },
  ...[R1, R2].map(withGoClient),
  ...[W1, W2, W3, R1, R2].map(({ name, about, order }) =>
    steady(`${name}f`, `${about}, clients on the followers`, { ...order, through: 'followers' }),
  ),
  ...[W1, W2, W3, R1, R2].map(onFiveNodes),
  onEmptyCluster('B1', 'growth to a million keys, 256 concurrent puts', 'lastPerSecond', growth),
  onEmptyCluster('O1', '5x overload, 1 s timeout', 'goodputPercent', overload),
  ...[200, 5_000].map(ofFleet),
  ...[ofFleet(200), N2000, ofFleet(5_000)].map((fleet) => ({
    ...withGoClient(fleet),
    cluster: `${fleet.name}go`,
  })),
];

export function inPhaseOrder(workloads: readonly Workload[]): Workload[] {
  return workloads.toSorted((a, b) => PHASES.indexOf(a.phase) - PHASES.indexOf(b.phase));
}

export function isSupported({ onlyQuorate }: Workload, { checkout }: Contender): boolean {
  return onlyQuorate !== true || checkout !== undefined;
}

function steady(name: string, about: string, order: RequestsOrder): Workload {
  const kind = order.operation === undefined ? 'puts' : 'gets';
  const phase = order.outstanding === 1 ? (`single ${kind}` as const) : kind;
  return {
    name,
    about,
    compared: ['opsPerSecond'],
    cluster: 'shared',
    phase,
    run: requests(order),
    order,
    isSteady: true,
  };
}

function ofQueue(name: string, about: string, workers: Workers): Workload {
  const compared = ['jobsPerSecond', 'putsPerSecond', 'jobsPerPut'] as const;
  return { name, about, compared, cluster: 'queue', phase: 'new', run: jobs(workers), onlyQuorate: true };
}

function ofLargeStore(name: string, about: string, size: StoreSize): Workload {
  const compared = ['loadSeconds', 'restartSeconds', 'saveSeconds', 'restoreSeconds'] as const;
  return { name, about, compared, cluster: name, nodes: 1, phase: 'new', run: largeStore(size) };
}

/** Its faults leave a node down, so each fleet needs its own cluster. */
function ofFleet(clients: number): Workload {
  const name = `N${clients}`;
  return {
    name,
    about: `${clients.toLocaleString('en-US')} quiet clients`,
    compared: [
      'nodesCpuPercent',
      'clientsCpuPercent',
      'gibPerDay',
      'changeMs',
      'changeAfterKillMs',
      'changeAfterFreezeMs',
    ],
    cluster: name,
    phase: 'new',
    run: quietFleet(clients),
  };
}

function withSlowLeader(name: string, delayMs: number): Workload {
  const about = `slow leader: ${delayMs} ms added to each fsync`;
  return { ...onEmptyCluster(name, about, 'finalP50Ms', slowLeader(delayMs)), canDelayFsync: true };
}

function onNewCluster({ name, about, order }: Workload): Workload {
  return {
    ...steady(`${name}new`, `${about}, new cluster`, { ...order, ...FIRST_LOAD }),
    isSteady: false,
    phase: 'first load',
  };
}

function secured(plain: Workload): Workload {
  return {
    ...plain,
    name: `${plain.name}s`,
    about: `${plain.about}, mTLS and RBAC`,
    cluster: 'secured',
    plain,
  };
}

function onFiveNodes(workload: Workload): Workload {
  return {
    ...workload,
    name: `${workload.name}x5`,
    about: `${workload.about}, five nodes`,
    cluster: 'five',
    nodes: 5,
  };
}

function withGoClient({ name, about, compared, cluster, phase, run, isSteady = false }: Workload): Workload {
  return {
    name: `${name}go`,
    about: `${about}, etcd Go client`,
    compared,
    cluster,
    phase,
    run: (trial) => run({ ...trial, contender: { ...trial.contender, generator: etcdGenerator } }),
    onlyQuorate: true,
    forEtcd: name,
    isSteady,
  };
}

function onEmptyCluster(name: string, about: string, figure: FigureName, run: Workload['run']): Workload {
  return { name, about, compared: [figure], cluster: name, phase: 'new', run };
}
