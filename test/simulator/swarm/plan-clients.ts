/** Creates the simulated clients that a run's configuration (`RunPlan`) asks for. */

import type { RandomSource } from '../../../src/base/seeded-random.ts';
import type { LockChecker } from '../invariants/service/locks.ts';
import type { SimulatedNode } from '../node/simulated-node.ts';
import type { AllClients, AllClientsOptions } from '../workload/all-clients.ts';
import { createClients } from '../workload/all-clients.ts';
import type { HistorySink } from '../workload/recording/call-recorder.ts';
import type { ClientContext } from '../workload/recording/simulated-client.ts';
import { maxClockGainMs } from './plan/clock-drift.ts';
import { hostsOf } from './plan/node-settings.ts';
import type { RunPlan } from './plan/plan.ts';

/** The longest timeout that the simulated clients give to an ordinary request. */
export const MAX_RESPONSE_MS = 5_000;
const NEAR_LIMITS_CLIENTS = 2;

export interface ClientEnvironment extends ClientContext {
  readonly random: RandomSource;
  readonly nodes: readonly SimulatedNode[];
}

/** Creates all simulated clients of a run. */
export function createPlanClients(
  plan: RunPlan,
  { kernel, network, random, nodes }: ClientEnvironment,
  addresses: Pick<AllClientsOptions, 'endpoints' | 'isMember'>,
  locks: LockChecker,
  recording: HistorySink,
): AllClients {
  const { clients: hosts, watchers } = hostsOf(plan);
  const options = {
    hosts,
    ...addresses,
    watchers,
    bulkClients: plan.isNearLimits ? NEAR_LIMITS_CLIENTS : plan.bulkClients,
    isNearLimits: plan.isNearLimits,
    hasExpiringKeys: plan.hasExpiringKeys,
    floodMachines: plan.floodMachines,
    adapterNodes: plan.protocols === 'all' ? nodes : [],
    timing: { maxThinkMs: plan.maxThinkMs, timeoutsMs: [200, 400, 1_500, MAX_RESPONSE_MS] },
    aheadMs: (fromMs: number, toMs: number) => maxClockGainMs(plan, fromMs, toMs),
    levels: plan.readLevels,
    locks: plan.locks ? locks : null,
  };
  return createClients({ kernel, network }, random, options, recording);
}
