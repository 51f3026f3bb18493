/**
 * Sends a put to the followers every 5 ms, without waiting for responses. The leader is first killed, and later stopped
 * gracefully.
 */
import { waitFor } from '../../../test/support/harness/wait-for.mjs';
import { epochMs, generate } from '../generator.mjs';
import { keyOf } from '../keys.mjs';

const PER_SECOND = 200;
const WAIT_TIMEOUT_MS = 60_000;
/** How long puts are measured after the stopped leader has ended. */
const AFTERWARDS_MS = 500;
const FIRST_KEY = 1_000_000;

/** @type {import('../workloads.mjs').Workload['run']} */
export async function failover(trial) {
  const killMs = await afterKill(trial);
  return { killMs, stopMs: await afterStop(trial) };
}

/** @param {import('../workloads.mjs').Trial} trial */
async function afterKill(trial) {
  const { leader, writer } = await begin(trial);
  const killedAt = epochMs();
  const gone = leader.kill9();
  const ack = await writer.firstAck(killedAt, WAIT_TIMEOUT_MS);
  await gone;
  leader.launch();
  await waitFor(
    'the killed node back',
    async () => ((await trial.instance.holds(leader, keyOf(ack.key))) ? true : undefined),
    WAIT_TIMEOUT_MS,
  );
  await writer.end();
  return ack.answeredAt - killedAt;
}

/** Returns the longest time without a response after the signal. @param {import('../workloads.mjs').Trial} trial */
async function afterStop(trial) {
  const { leader, writer } = await begin(trial);
  const stoppedAt = epochMs();
  await leader.stop();
  await writer.firstAck(epochMs() + AFTERWARDS_MS, WAIT_TIMEOUT_MS);
  await writer.end();
  const responses = writer.acks.map((ack) => ack.answeredAt).filter((at) => at >= stoppedAt);
  const times = [stoppedAt, ...responses.toSorted((a, b) => a - b)];
  return Math.max(...times.slice(1).map((at, index) => at - (times[index] ?? at)));
}

/** @param {import('../workloads.mjs').Trial} trial */
async function begin({ contender, name, instance }) {
  const leader = await instance.leader();
  const followers = instance.servers.filter((server) => server.id !== leader.id);
  const targets = followers.map((server) => instance.addressOf(server));
  const order = /** @type {const} */ ({
    perSecond: PER_SECOND,
    keys: 'sequential',
    firstKey: FIRST_KEY,
    tellAcks: true,
  });
  const writer = await generate(contender, name, targets, order);
  await writer.firstAck(0, WAIT_TIMEOUT_MS);
  return { leader, writer };
}
