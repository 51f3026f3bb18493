/**
 * A closed loop against the leader, or against all nodes for local reads: the best case for each contender.
 * Some workloads use the followers instead.
 */
import type { Instance, Server } from '../contenders/contract.ts';
import type { Figures } from '../figure-names.ts';
import { EARLY_MS } from '../generator.ts';
import type { Order, Result } from '../load-protocol.ts';
import { peakRssMib, resetPeakRss } from '../processes.ts';
import type { Workload } from './contract.ts';

export interface RequestsOrder extends Partial<Order> {
  readonly through?: 'followers';
}

export function requests({ through, ...order }: RequestsOrder): Workload['run'] {
  return async ({ contender, generator, instance, warmupMs, measureMs }) => {
    const leader = await instance.leader();
    const followers = instance.servers.filter((server) => server.id !== leader.id);
    const best = order.operation === 'localGet' ? [leader, ...followers] : [leader];
    const targets = through === 'followers' ? followers : best;
    const pids = instance.servers.map((server) => server.pid);
    resetPeakRss(pids);
    const { result, cpu } = await generator.measure(
      contender,
      targets.map((server) => instance.addressOf(server)),
      { warmupMs, measureMs, tls: instance.tls, ...order },
      pids,
    );
    if (result.done === 0 || cpu === null) throw new Error(`no request succeeded, ${result.failed} failed`);
    return {
      opsPerSecond: result.done / result.seconds,
      ...(order.warmupMs !== 0 &&
        warmupMs >= EARLY_MS && { earlyPerSecond: (1_000 * result.early) / EARLY_MS }),
      p50Ms: result.p50Ms,
      p99Ms: result.p99Ms,
      serverCpuUs: (cpu.serversMs * 1_000) / result.done,
      clientCpuUs: (cpu.clientMs * 1_000) / result.done,
      ...(order.watchers !== undefined && heard(result, order.watchers)),
      ...(result.failed > 0 && { failed: result.failed }),
      ...rssOf([leader], 'leaderRssMib', instance),
      ...rssOf(followers, 'followerRssMib', instance),
      othersPercent: cpu.othersPercent,
    };
  };
}

function heard({ seconds, done, events, delayP50Ms, delayP99Ms }: Result, watchers: number) {
  return {
    eventsPerSecond: events / seconds,
    delayP50Ms,
    delayP99Ms,
    deliveredPercent: (100 * events) / (done * watchers),
  };
}

/** The largest memory of the servers. */
export function rssOf(
  servers: readonly Server[],
  figure: 'leaderRssMib' | 'followerRssMib',
  instance: Instance,
): Figures {
  const living = servers.filter((server) => instance.servers.includes(server));
  return living.length === 0 ? {} : { [figure]: Math.max(...peakRssMib(living.map((server) => server.pid))) };
}
