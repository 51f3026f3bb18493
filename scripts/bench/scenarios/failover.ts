/**
 * Sends a put to the followers every 5 ms, without waiting for responses. The leader is first killed, then
 * frozen, and finally stopped gracefully. Only the frozen leader keeps its connections open, as after a power
 * failure.
 */
import { waitFor } from '../../../test/support/harness/wait-for.ts';
import type { Server } from '../contenders/contract.ts';
import type { Figures } from '../figure-names.ts';
import { epochMs, generate } from '../generator.ts';
import { keyOf } from '../keys.ts';
import type { Trial } from './contract.ts';

interface Fault {
  readonly inject: (leader: Server) => Promise<unknown>;
  readonly repair: (leader: Server) => void;
  /**
   * The first key to write. It differs between the faults, so that a node has a key only after it has caught
   * up.
   */
  readonly firstKey: number;
}

const PER_SECOND = 200;
const WAIT_TIMEOUT_MS = 60_000;
/** How long puts are measured after the stopped leader has ended. */
const AFTERWARDS_MS = 500;

const KILL: Fault = {
  inject: (leader) => leader.kill9(),
  repair: (leader) => leader.launch(),
  firstKey: 1_000_000,
};
const FREEZE: Fault = {
  inject: async (leader) => leader.pause(),
  repair: (leader) => leader.resume(),
  firstKey: 2_000_000,
};
const FIRST_KEY_OF_STOP = 3_000_000;

export async function failover(trial: Trial): Promise<Figures> {
  const killMs = await afterFault(trial, KILL);
  const freezeMs = await afterFault(trial, FREEZE);
  return { killMs, freezeMs, stopMs: await afterStop(trial) };
}

/**
 * Returns the time from a fault until the first later put is acknowledged. Waits until the node has caught up
 * again.
 */
async function afterFault(trial: Trial, { inject, repair, firstKey }: Fault) {
  const { leader, writer } = await begin(trial, firstKey);
  const failedAt = epochMs();
  const injected = inject(leader);
  const ack = await writer.firstAck(failedAt, WAIT_TIMEOUT_MS);
  await injected;
  repair(leader);
  await waitFor(
    'the failed node back',
    async () => ((await trial.instance.holds(leader, keyOf(ack.key))) ? true : undefined),
    WAIT_TIMEOUT_MS,
  );
  await writer.end();
  return ack.answeredAt - failedAt;
}

/** Returns the longest time without a response after the signal. */
async function afterStop(trial: Trial) {
  const { leader, writer } = await begin(trial, FIRST_KEY_OF_STOP);
  const stoppedAt = epochMs();
  await leader.stop();
  await writer.firstAck(epochMs() + AFTERWARDS_MS, WAIT_TIMEOUT_MS);
  await writer.end();
  const responses = writer.acks.map((ack) => ack.answeredAt).filter((at) => at >= stoppedAt);
  const times = [stoppedAt, ...responses.toSorted((a, b) => a - b)];
  return Math.max(...times.slice(1).map((at, index) => at - (times[index] ?? at)));
}

async function begin({ contender, name, instance }: Trial, firstKey: number) {
  const leader = await instance.leader();
  const followers = instance.servers.filter((server) => server.id !== leader.id);
  const targets = followers.map((server) => instance.addressOf(server));
  const order = {
    perSecond: PER_SECOND,
    keys: 'sequential',
    firstKey,
    tellAcks: true,
  } as const;
  const writer = await generate(contender, name, targets, order);
  await writer.firstAck(0, WAIT_TIMEOUT_MS);
  return { leader, writer };
}
