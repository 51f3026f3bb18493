/**
 * What a fleet of quiet clients costs, and how soon a change reaches all of them: without a fault, after a
 * SIGSTOP of the leader, and after a SIGKILL of the next leader.
 */
import { setTimeout as sleep } from 'node:timers/promises';

import { figure } from '../../../test/support/trials/figures.ts';
import type { Instance, Server } from '../contenders/contract.ts';
import { watchDiskWrites } from '../disk-writes.ts';
import type { Figures } from '../figure-names.ts';
import { type ChangeResult, EXPIRY_MS, Fleet } from '../fleet/fleet.ts';
import { epochMs } from '../generator.ts';
import { cpuBetween, readCpu } from '../processes.ts';
import type { Trial, Workload } from './contract.ts';

export interface Phase {
  readonly name: 'steady' | 'change' | 'freeze' | 'kill';
  readonly leader: Server;
}

/** Runs `measure`, for example under a profiler. */
export type AroundPhase = <T>(phase: Phase, measure: () => Promise<T>) => Promise<T>;

const CHANGE_TIMEOUT_MS = 30_000;
/** Time for the resumed node to step down and catch up, and for the clients to reconnect to it. */
const RESUME_MS = 12_000;

export function quietFleet(clients: number): Workload['run'] {
  return async (trial) => {
    const { contender, instance, scale } = trial;
    return await Fleet.run(
      {
        clients: Math.ceil(clients * scale),
        client: contender.generator === undefined ? 'sdk' : 'go',
        targets: instance.servers.map(instance.addressOf),
        checkout: contender.checkout,
      },
      (fleet) => measureFleet(fleet, trial),
    );
  };
}

/** Also logs each phase, because the figures give only the totals of losses and deletions. */
export async function measureFleet(
  fleet: Fleet,
  { instance, warmupMs, measureMs }: Pick<Trial, 'instance' | 'warmupMs' | 'measureMs'>,
  around: AroundPhase = (_, measure) => measure(),
): Promise<Figures> {
  const changeAfter = (name: Phase['name'], leader: Server, fault?: () => unknown) =>
    around({ name, leader }, async () => {
      const since = epochMs();
      void fault?.();
      return { name, since, ...(await fleet.change(since, CHANGE_TIMEOUT_MS)) };
    });
  const log = ({ name, writtenMs, reachedMs, missed }: ChangeResult & Pick<Phase, 'name'>) => {
    const times = `written after ${figure(writtenMs)} ms, received after ${figure(reachedMs)} ms, ${missed} missed`;
    process.stderr.write(
      `  ${name}: ${times}; so far ${fleet.losses} possible losses, ${fleet.deleted} deleted\n`,
    );
  };

  // Disk writes come in bursts and need no warm-up, so they get the longer window.
  const diskWrites = await watchDiskWrites(instance.servers);
  await sleep(warmupMs);
  const first = await instance.leader();
  const costs = await around({ name: 'steady', leader: first }, () =>
    steadyCosts(fleet, instance, measureMs),
  );
  const written = await diskWrites();
  const change = await changeAfter('change', await instance.leader());
  log(change);

  const frozen = await instance.leader();
  const freeze = await changeAfter('freeze', frozen, () => frozen.pause());
  // An earlier resumption would rescue the clients whose renewals still wait for the frozen node.
  await untilExpiry(freeze.since);
  frozen.resume();
  await sleep(RESUME_MS);
  await fleet.settle();
  log(freeze);

  const killed = await instance.leader();
  const kill = await changeAfter('kill', killed, () => killed.kill9());
  await untilExpiry(kill.since);
  log(kill);
  return {
    ...costs,
    ...written,
    changeMs: change.reachedMs,
    changeAfterKillMs: kill.reachedMs,
    changeAfterFreezeMs: freeze.reachedMs,
    killMs: kill.writtenMs,
    freezeMs: freeze.writtenMs,
    missedChanges: change.missed + freeze.missed + kill.missed,
    possibleLosses: fleet.losses,
    deletedRegistrations: fleet.deleted,
  };
}

async function steadyCosts(fleet: Fleet, { servers }: Instance, measureMs: number) {
  const pids = [...servers, ...fleet.processes].map(({ pid }) => pid);
  const before = readCpu(pids, fleet.observer.pid);
  const begunAt = performance.now();
  await sleep(measureMs);
  const { serverMs: eachMs, othersPercent } = cpuBetween(before, readCpu(pids, fleet.observer.pid));
  const elapsedMs = performance.now() - begunAt;
  const percentOf = (times: readonly number[]) => (100 * times.reduce((sum, ms) => sum + ms, 0)) / elapsedMs;
  return {
    nodesCpuPercent: percentOf(eachMs.slice(0, servers.length)),
    clientsCpuPercent: percentOf(eachMs.slice(servers.length)),
    othersPercent,
  };
}

/** Waits until a lease that was not renewed after `faultAt`, a value of `epochMs`, has expired. */
async function untilExpiry(faultAt: number) {
  await sleep(Math.max(0, faultAt + EXPIRY_MS - epochMs()));
}
