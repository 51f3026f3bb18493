/**
 * Kills a follower, writes 100,000 puts and starts it again. Measures the time until it has the last of them.
 */
import { waitFor } from '../../../test/support/harness/wait-for.ts';
import type { Instance, Server } from '../contenders/contract.ts';
import type { Figures } from '../figure-names.ts';
import { generate } from '../generator.ts';
import { keyOf } from '../keys.ts';
import { diskMib, peakRssMib } from '../processes.ts';
import type { Trial } from './contract.ts';

export const MISSED_PUTS = 100_000;
export const WAIT_TIMEOUT_MS = 90_000;

export async function catchUp({ contender, name, instance, scale }: Trial): Promise<Figures> {
  const leader = await instance.leader();
  const follower = instance.servers.find((server) => server.id !== leader.id);
  if (follower === undefined) throw new Error('there is no follower');
  await follower.kill9();
  const count = Math.ceil(MISSED_PUTS * scale);
  const order = { keys: 'sequential', count } as const;
  const generator = await generate(contender, name, [instance.addressOf(leader)], order);
  await generator.measured;
  const caughtUpMs = await startAndAwaitKey(instance, follower, keyOf(count - 1));
  const [followerRssMib = Number.NaN] = peakRssMib([follower.pid]);
  return { caughtUpMs, followerRssMib, diskMib: await diskMib(follower.dataDir) };
}

export async function startAndAwaitKey(instance: Instance, server: Server, key: string): Promise<number> {
  const launchedAt = performance.now();
  server.launch();
  await waitFor(
    `${server.id} with ${key}`,
    async () => ((await instance.holds(server, key)) ? true : undefined),
    WAIT_TIMEOUT_MS,
  );
  return performance.now() - launchedAt;
}
