/**
 * Exactly once: clients use sessions while responses are lost and leaders are killed. They must find out the
 * result of every write.
 */
import { ResponseDropper } from '../../support/faults/response-dropper.ts';
import type { Scenario } from './scenario.ts';
import { E_MS } from './scenario.ts';
import type { ScenarioContext } from './scenario-context.ts';

const KEY = new TextEncoder().encode('audit/exactly-once');
const LOST_PERCENT = 30;
const KILL_EVERY_MS = 5_000;
/**
 * Connections that are often reset are reopened after increasing delays. Many more clients would keep this
 * process busy.
 */
const CLIENTS = 32;
const TIMEOUT_MS = 5_000;
/**
 * Only a time limit, not a requirement. Beside two programs that used both processors, 27 increments per
 * second were reached.
 */
const SECONDS_EACH = 1 / 20;
/** For the start and the final checks. */
const SECONDS_BESIDE = 60;

/** Clients increment counters in sessions, at least `increments` times in total. */
export function exactlyOnce(increments: number): Scenario {
  const maxSeconds = Math.ceil(increments * SECONDS_EACH);
  return {
    row: 63,
    name: `clients retry ${increments} increments while ${LOST_PERCENT} % of responses are lost and the leader is killed every 5000 ms`,
    guarantee: 'each increment is applied exactly once, and its client learns the result',
    nodes: 3,
    needs: ['kill9', 'restart'],
    minOperations: increments,
    maxSeconds: maxSeconds + SECONDS_BESIDE,
    load: { roaming: 1 },
    async run(context) {
      await using dropper = await ResponseDropper.before(context.cluster.nodes, LOST_PERCENT);
      let ended = false;
      const account = { taken: 0, applied: 0, unknown: 0 };
      const killing = killLeaders(context, () => ended);
      const lanes = Array.from({ length: CLIENTS }, async (_, lane) => {
        const client = context.client({
          name: `audit-${lane}`,
          by: dropper.addresses,
          timeoutMs: TIMEOUT_MS,
          sessions: true,
          resolves: true,
        });
        const untilMs = context.now + maxSeconds * 1_000;
        while (account.taken < increments && context.now < untilMs) {
          account.taken += 1;
          const response = await client.ask({
            type: 'write',
            operation: { type: 'increment', key: KEY, by: 1n },
          });
          if (response.type === 'writeResponse') account.applied += 1;
          else if (response.type === 'error' && response.applied === 'unknown') account.unknown += 1;
          else account.taken -= 1;
        }
        await client.close();
      });
      await Promise.all(lanes);
      ended = true;
      const kills = await killing;
      context.proveKills(kills);
      context.prove('responses were lost', () => dropper.taken >= increments / 10);
      context.prove('leaders were killed', () => kills > 0);
      context.measure('increments', account.applied, { atLeast: increments });
      context.require('increments with an unknown outcome', account.unknown, { atMost: 0 });
      context.measure('responses lost', dropper.taken);
      context.require('counter', await counterOf(context), {
        atLeast: account.applied,
        atMost: account.applied,
      });
    },
  };
}

/** Kills a leader every five seconds until `done`. Returns the number of killed leaders. */
async function killLeaders(context: ScenarioContext, done: () => boolean): Promise<number> {
  let kills = 0;
  while (!done()) {
    const nextMs = context.now + KILL_EVERY_MS;
    const leader = await context.cluster.leader();
    await context.cluster.kill9(leader);
    kills += 1;
    await context.timeToService(context.now);
    await context.cluster.restart(leader);
    while (context.now < nextMs && !done()) await context.sleep(50);
  }
  return kills;
}

async function counterOf(context: ScenarioContext): Promise<number> {
  const db = await context.cluster.connect({ timeoutMs: 10 * E_MS });
  return Number((await db.get('audit/exactly-once'))?.text());
}
