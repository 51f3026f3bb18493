/**
 * Writes a million new keys in ten parts. Compares the speed of the last part with the first, and measures
 * memory and disk.
 */
import type { Figures } from '../figure-names.ts';
import { generate } from '../generator.ts';
import { keyOf } from '../keys.ts';
import { diskMib, peakRssMib } from '../processes.ts';
import { startAndAwaitKey } from './catch-up.ts';
import type { Trial } from './contract.ts';

const KEYS = 1_000_000;
const PARTS = 10;

export async function growth({ contender, name, instance, scale }: Trial): Promise<Figures> {
  const leader = await instance.leader();
  const follower = instance.servers.find((server) => server.id !== leader.id);
  if (follower === undefined) throw new Error('there is no follower');
  const count = Math.ceil((KEYS * scale) / PARTS);
  const perSecond: number[] = [];
  for (let part = 0; part < PARTS; part += 1) {
    const order = { keys: 'sequential', firstKey: part * count, count } as const;
    const generator = await generate(contender, name, [instance.addressOf(leader)], order);
    const { result } = await generator.measured;
    if (result.failed > 0) throw new Error(`${result.failed} puts failed`);
    perSecond.push(result.done / result.seconds);
  }
  const [first = Number.NaN] = perSecond;
  const last = perSecond.at(-1) ?? Number.NaN;
  const [leaderRssMib = Number.NaN, followerRssMib = Number.NaN] = peakRssMib([leader.pid, follower.pid]);
  const disks = await Promise.all(instance.servers.map((server) => diskMib(server.dataDir)));
  await follower.kill9();
  return {
    firstPerSecond: first,
    lastPerSecond: last,
    declinePercent: 100 * (1 - last / first),
    diskMib: Math.max(...disks),
    restartMs: await startAndAwaitKey(instance, follower, keyOf(PARTS * count - 1)),
    leaderRssMib,
    followerRssMib,
  };
}
