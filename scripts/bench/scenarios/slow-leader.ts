/**
 * Delays every fsync of the leader, while a client that knows all nodes sends puts at a fixed rate. A client
 * that waited for each response would send fewer puts while they are slow, which would hide them from the
 * median.
 */
import { setTimeout as sleep } from 'node:timers/promises';

import { median, percentile } from '../../../test/support/trials/figures.ts';
import { setFsyncDelay } from '../contenders/delay-fsync.ts';
import { type Ack, epochMs, generate } from '../generator.ts';
import type { Workload } from './contract.ts';

const PER_SECOND = 30;
const TIMEOUT_MS = 10_000;
const HEALTHY_SECONDS = 5;
const SLOW_SECONDS = 20;
/**
 * Latency has recovered when the median of this many consecutive seconds is at most twice the healthy one.
 */
const RECOVERED_SECONDS = 3;
const FINAL_SECONDS = 5;

export function slowLeader(delayMs: number): Workload['run'] {
  return async ({ contender, name, instance, warmupMs }) => {
    const targets = instance.servers.map((server) => instance.addressOf(server));
    const writer = await generate(
      contender,
      name,
      targets,
      { perSecond: PER_SECOND, timeoutMs: TIMEOUT_MS, warmupMs, tellAcks: true },
      instance.servers.map(({ pid }) => pid),
    );
    await writer.firstAck(0, TIMEOUT_MS);
    await sleep(warmupMs + HEALTHY_SECONDS * 1_000);
    const termBefore = Number(await instance.term?.());
    await setFsyncDelay(await instance.leader(), delayMs);
    const slowAt = epochMs();
    // Every measured put must have succeeded or failed before the generator stops.
    await sleep(SLOW_SECONDS * 1_000 + TIMEOUT_MS);
    const { result, cpu } = await writer.end();

    const healthyP50Ms = median(latenciesMs(writer.acks, slowAt - HEALTHY_SECONDS * 1_000, HEALTHY_SECONDS));
    const seconds = Array.from({ length: SLOW_SECONDS }, (_, second) =>
      latenciesMs(writer.acks, slowAt + second * 1_000, 1),
    );
    const recoverySeconds = firstRecoveredSecond(seconds, 2 * healthyP50Ms);
    const finalMs = seconds.slice(-FINAL_SECONDS).flat();
    return {
      healthyP50Ms,
      ...(recoverySeconds === -1 ? {} : { recoverySeconds }),
      finalP50Ms: median(finalMs),
      finalP90Ms: percentile(finalMs, 0.9),
      elections: Number(await instance.term?.()) - termBefore,
      failed: result.failed,
      ...(cpu === null ? {} : { othersPercent: cpu.othersPercent }),
    };
  };
}

/** Returns -1 if latency does not recover. */
function firstRecoveredSecond(seconds: readonly (readonly number[])[], limitMs: number) {
  const isFast = seconds.map((each) => median(each) <= limitMs);
  return isFast.findIndex(
    (_, at) => isFast.slice(at, at + RECOVERED_SECONDS).filter(Boolean).length === RECOVERED_SECONDS,
  );
}

/**
 * Returns the latencies of the puts that began in a window. A put that was not acknowledged counts as the
 * timeout.
 */
function latenciesMs(acks: readonly Ack[], fromMs: number, seconds: number) {
  const measured = acks
    .filter(({ begunAt }) => begunAt >= fromMs && begunAt < fromMs + seconds * 1_000)
    .map(({ begunAt, answeredAt }) => answeredAt - begunAt);
  return [...measured, ...Array.from({ length: seconds * PER_SECOND - measured.length }, () => TIMEOUT_MS)];
}
