/**
 * What a fleet of quiet clients costs, and how soon a change reaches all of them: without a fault, after a
 * SIGSTOP of the leader, and after a SIGKILL of the next leader.
 * @typedef {import('../contenders/list.mjs').Server} Server
 * @typedef {import('../contenders/list.mjs').Instance} Instance
 * @typedef {{ name: 'steady' | 'change' | 'freeze' | 'kill', leader: Server }} Phase
 * @typedef {<T>(phase: Phase, measure: () => Promise<T>) => Promise<T>} AroundPhase runs `measure`, for
 *   example under a profiler
 */
import { setTimeout as sleep } from 'node:timers/promises';

import { figure } from '../../../test/support/trials/figures.mjs';
import { EXPIRY_MS, Fleet } from '../fleet/fleet.mjs';
import { epochMs } from '../generator.mjs';
import { cpuBetween, readCpu, watchGibPerDay } from '../processes.mjs';

const CHANGE_TIMEOUT_MS = 30_000;
/** Time for the resumed node to step down and catch up, and for the clients to reconnect to it. */
const RESUME_MS = 12_000;

/** @param {number} clients @returns {import('../workloads.mjs').Workload['run']} */
export function quietFleet(clients) {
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

/**
 * Also logs each phase, because the figures give only the totals of losses and deletions.
 * @param {Fleet} fleet
 * @param {Pick<import('../workloads.mjs').Trial, 'instance' | 'warmupMs' | 'measureMs'>} trial
 * @param {AroundPhase} [around] @returns {Promise<import('../workloads.mjs').Figures>}
 */
export async function measureFleet(
  fleet,
  { instance, warmupMs, measureMs },
  around = (_, measure) => measure(),
) {
  /** @param {Phase['name']} name @param {Server} leader @param {() => unknown} [fault] */
  const changeAfter = (name, leader, fault) =>
    around({ name, leader }, async () => {
      const since = epochMs();
      void fault?.();
      return { name, since, ...(await fleet.change(since, CHANGE_TIMEOUT_MS)) };
    });
  /** @param {Awaited<ReturnType<typeof changeAfter>>} result */
  const log = ({ name, writtenMs, reachedMs, missed }) => {
    const times = `written after ${figure(writtenMs)} ms, received after ${figure(reachedMs)} ms, ${missed} missed`;
    process.stderr.write(
      `  ${name}: ${times}; so far ${fleet.losses} possible losses, ${fleet.deleted} deleted\n`,
    );
  };

  await sleep(warmupMs);
  const first = await instance.leader();
  const costs = await around({ name: 'steady', leader: first }, () =>
    steadyCosts(fleet, instance, first, measureMs),
  );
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

/** @param {Fleet} fleet @param {Instance} instance @param {Server} leader @param {number} measureMs */
async function steadyCosts(fleet, { servers }, leader, measureMs) {
  const pids = [...servers, ...fleet.processes].map(({ pid }) => pid);
  const gibPerDay = watchGibPerDay(servers.filter(({ id }) => id !== leader.id).map(({ pid }) => pid));
  const before = readCpu(pids, fleet.observer.pid);
  const begunAt = performance.now();
  await sleep(measureMs);
  const { serverMs: eachMs, othersPercent } = cpuBetween(before, readCpu(pids, fleet.observer.pid));
  const elapsedMs = performance.now() - begunAt;
  const percentOf = (/** @type {readonly number[]} */ times) =>
    (100 * times.reduce((sum, ms) => sum + ms, 0)) / elapsedMs;
  return {
    nodesCpuPercent: percentOf(eachMs.slice(0, servers.length)),
    clientsCpuPercent: percentOf(eachMs.slice(servers.length)),
    followerGibPerDay: gibPerDay(),
    othersPercent,
  };
}

/** @param {number} faultAt see `epochMs` */
async function untilExpiry(faultAt) {
  await sleep(Math.max(0, faultAt + EXPIRY_MS - epochMs()));
}
