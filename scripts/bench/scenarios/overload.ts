/** Offers five times the load that the cluster can handle, from clients with a timeout of one second. */
import type { Figures } from '../figure-names.ts';
import { generate } from '../generator.ts';
import type { Order } from '../load-protocol.ts';
import { peakRssMib } from '../processes.ts';
import type { Trial } from './contract.ts';

const WARM_UP_MS = 4_000;
const TIMES = 5;
const TIMEOUT_MS = 1_000;
/**
 * The throughput of a new cluster is below its peak, and the comparison would be with a value that is too
 * low.
 */
const FIRST_LOAD_MS = 10_000;
/** Long enough for growing queues to become visible. */
const OVERLOAD_MS = 60_000;
const WAIT_TIMEOUT_MS = 60_000;
/** A second client with a low rate. Its puts show when the cluster has recovered. */
const STEADY_PER_SECOND = 50;

export async function overload({ contender, name, instance, measureMs, scale }: Trial): Promise<Figures> {
  const leader = await instance.leader();
  const targets = [instance.addressOf(leader)];
  const pids = instance.servers.map((server) => server.pid);
  const load = async (order: Partial<Order>) => {
    const generator = await generate(
      contender,
      name,
      targets,
      { warmupMs: WARM_UP_MS, measureMs, ...order },
      pids,
    );
    const { result, cpu } = await generator.measured;
    return { ...result, perCpuMs: result.done / (cpu?.serversMs ?? Number.NaN) };
  };
  await load({ outstanding: 1_000, measureMs: FIRST_LOAD_MS });
  const normal = await load({ outstanding: 1_000 });
  const peak = normal.done / normal.seconds;
  const { term = () => Promise.resolve(Number.NaN) } = instance;
  const termBefore = await term();
  const steady = await generate(contender, name, targets, {
    perSecond: STEADY_PER_SECOND,
    timeoutMs: TIMEOUT_MS,
    tellAcks: true,
  });
  const much = await load({
    perSecond: TIMES * peak,
    timeoutMs: TIMEOUT_MS,
    measureMs: OVERLOAD_MS * scale,
  });
  const endedAt = performance.timeOrigin + performance.now();
  const ack = await steady.firstAck(endedAt, WAIT_TIMEOUT_MS);
  await steady.end();
  const elections = (await term()) - termBefore;
  const after = await load({ outstanding: 1_000 });
  return {
    peakPerSecond: peak,
    offeredPerSecond: much.offered / much.seconds,
    goodPerSecond: much.done / much.seconds,
    goodputPercent: (100 * much.done) / much.seconds / peak,
    perCpuPercent: (100 * much.perCpuMs) / normal.perCpuMs,
    elections,
    recoveryMs: ack.answeredAt - endedAt,
    afterPercent: (100 * after.done) / after.seconds / peak,
    leaderRssMib: Math.max(...peakRssMib([leader.pid])),
  };
}
