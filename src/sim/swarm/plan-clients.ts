/** Creates the simulated clients that a run's configuration (`Plan`) asks for. */
import type { RandomSource } from '../kernel/random.ts';
import type { LockBook } from '../laws/service/locks.ts';
import type { SimulatedNode } from '../node/simulated-node.ts';
import { hireCrew } from '../workload/all-clients.ts';
import type { AllClients } from '../workload/all-clients.ts';
import type { Recording } from '../workload/recording/recorded-caller.ts';
import type { ClientWorld } from '../workload/recording/simulated-client.ts';
import { aheadMs } from './plan/clock-grace.ts';
import type { Plan } from './plan/plan.ts';
import { hostsOf } from './plan/settings.ts';

/** The longest timeout that the simulated clients give to an ordinary request. */
export const ANSWER_MS_MAX = 5_000;

export interface Employer extends ClientWorld {
  readonly random: RandomSource;
  readonly nodes: readonly SimulatedNode[];
}

/** Creates all simulated clients of a run. `endpoints` lists the client address of every node. */
export function crewOf(
  plan: Plan,
  { kernel, network, random, nodes }: Employer,
  endpoints: readonly string[],
  locks: LockBook,
  recording: Recording,
): AllClients {
  const { clients: hosts, watchers } = hostsOf(plan);
  const options = {
    hosts,
    endpoints,
    watchers,
    haulers: plan.haulers,
    crowds: plan.crowds,
    adapterNodes: plan.protocols === 'all' ? nodes : [],
    pace: { thinkMsMax: plan.thinkMsMax, timeoutsMs: [200, 400, 1_500, ANSWER_MS_MAX] },
    aheadMs: (fromMs: number, toMs: number) => aheadMs(plan, fromMs, toMs),
    levels: plan.readLevels,
    locks: plan.locks ? locks : null,
  };
  return hireCrew({ kernel, network }, random, options, recording);
}
