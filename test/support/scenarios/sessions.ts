/**
 * Exactly once: clients use sessions while responses are lost and leaders are killed. They must find out the result of
 * every write.
 */
import { ResponseDropper } from '../faults/response-dropper.ts';
import { E_MS } from './scenario.ts';
import type { Scenario } from './scenario.ts';
import type { Stage } from './stage.ts';

const KEY = new TextEncoder().encode('audit/exactly-once');
const LOST_PERCENT = 30;
const KILL_EVERY_MS = 5_000;
/**
 * Connections that are often reset are reopened after increasing delays. Many more clients would keep this process
 * busy.
 */
const CLIENTS = 32;
const TIMEOUT_MS = 5_000;
/**
 * Only a time limit, not a requirement. Beside two programs that used both processors, 27 increments per second were
 * reached.
 */
const SECONDS_EACH = 1 / 20;
/** For the start and the final checks. */
const SECONDS_BESIDE = 60;

/** Clients increment counters in sessions, at least `increments` times in total. */
export function exactlyOnce(increments: number): Scenario {
  const maxSeconds = Math.ceil(increments * SECONDS_EACH);
  return {
    row: 63,
    name: `${increments} increments while ${LOST_PERCENT} % of the responses are lost and the leader is killed every 5000 ms`,
    promise: 'each takes effect once, and none has an unknown result',
    nodes: 3,
    needs: ['kill9', 'restart'],
    minOperations: increments,
    maxSeconds: maxSeconds + SECONDS_BESIDE,
    load: { roaming: 1 },
    async play(stage) {
      await using dropper = await ResponseDropper.before(stage.cluster.nodes, LOST_PERCENT);
      let ended = false;
      const account = { taken: 0, applied: 0, unknown: 0 };
      const killing = killLeaders(stage, () => ended);
      const lanes = Array.from({ length: CLIENTS }, async (_, lane) => {
        const client = stage.client({
          name: `audit-${lane}`,
          by: dropper.addresses,
          timeoutMs: TIMEOUT_MS,
          sessions: true,
          resolves: true,
        });
        const untilMs = stage.now + maxSeconds * 1_000;
        while (account.taken < increments && stage.now < untilMs) {
          account.taken += 1;
          const heard = await client.ask({
            type: 'write',
            operation: { type: 'increment', key: KEY, by: 1n },
          });
          if (heard.type === 'writeResponse') account.applied += 1;
          else if (heard.type === 'error' && heard.applied === 'unknown') account.unknown += 1;
          else account.taken -= 1;
        }
        await client.close();
      });
      await Promise.all(lanes);
      ended = true;
      const kills = await killing;
      stage.proveKills(kills);
      stage.prove('responses were lost', () => dropper.taken >= increments / 10);
      stage.prove('leaders were killed', () => kills > 0);
      stage.measure('increments', account.applied, { atLeast: increments });
      stage.require('increments with an unknown outcome', account.unknown, { atMost: 0 });
      stage.measure('responses lost', dropper.taken);
      stage.require('counter', await counterOf(stage), {
        atLeast: account.applied,
        atMost: account.applied,
      });
    },
  };
}

/** Kills a leader every five seconds until `done`. Returns the number of killed leaders. */
async function killLeaders(stage: Stage, done: () => boolean): Promise<number> {
  let kills = 0;
  while (!done()) {
    const nextMs = stage.now + KILL_EVERY_MS;
    const leader = await stage.cluster.leader();
    await stage.cluster.kill9(leader);
    kills += 1;
    await stage.servedAfter(stage.now);
    await stage.cluster.restart(leader);
    while (stage.now < nextMs && !done()) await stage.pass(50);
  }
  return kills;
}

async function counterOf(stage: Stage): Promise<number> {
  const db = await stage.cluster.connect({ timeoutMs: 10 * E_MS });
  return Number((await db.get('audit/exactly-once'))?.text());
}
