/**
 * Rows 59, 60 and 62: clients that exceed the limits, connections that send invalid data, and all faults at
 * once.
 */

import { QuorateError } from '../../../src/wire/errors.ts';
import { CLIENT_SUBPROTOCOL, PEER_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import { link } from '../../support/faults/faultable-cluster.ts';
import { ATTACKS } from '../../support/hostile.ts';
import { MIB, residentBytes } from '../../support/process-memory.ts';
import { processesOf } from './operators.ts';
import type { Scenario } from './scenario.ts';
import { E_MS } from './scenario.ts';
import type { ScenarioContext } from './scenario-context.ts';

/** The most that invalid data may increase a node's memory. */
const MAX_GROWTH_BYTES = 64 * MIB;
const ROUNDS = 6;
const APART_MS = 50;

export const overload: Scenario = {
  row: 59,
  name: 'a client puts keys and values of 2 MiB, above the size limits',
  guarantee: 'these puts fail with KEY_TOO_LARGE or VALUE_TOO_LARGE; other writes stall for at most 600 ms',
  nodes: 3,
  needs: [],
  minOperations: 60,
  async run(context) {
    const db = await context.cluster.connect({ timeoutMs: 5_000 });
    const sinceMs = context.now;
    const rejections: string[] = [];
    for (let round = 0; round < ROUNDS; round += 1) {
      rejections.push(await codeOf(db.put('large/value', new Uint8Array(2 * MIB))));
      rejections.push(await codeOf(db.put('k'.repeat(2 * MIB), 'x')));
      await context.sleep(200);
    }
    context.prove('every oversized key and value was rejected', () =>
      ['VALUE_TOO_LARGE', 'KEY_TOO_LARGE'].every(
        (code) => rejections.filter((each) => each === code).length === ROUNDS,
      ),
    );
    context.measureMs('longest time without a write', context.gapSince(sinceMs), { atMost: E_MS });
    context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: 0 });
  },
};

export const malformedInput: Scenario = {
  row: 60,
  name: `${ATTACKS.length} kinds of malformed HTTP and WebSocket input reach the leader's client and peer ports`,
  guarantee:
    "each such connection is rejected or closed; no node crashes; the leader's memory grows by at most 64 MiB",
  nodes: 3,
  needs: [],
  minOperations: 60,
  async run(context) {
    const cluster = processesOf(context);
    const { leader } = await context.roles();
    const { addresses, pid } = cluster.node(leader.id);
    const bytesBefore = await residentBytes(pid);
    const sinceMs = context.now;
    const ports = [
      { address: addresses.client, subprotocol: CLIENT_SUBPROTOCOL },
      { address: addresses.peer, subprotocol: PEER_SUBPROTOCOL },
    ];
    const attacks: Promise<boolean>[] = [];
    for (const { address, subprotocol } of ports) {
      for (const attack of ATTACKS) {
        attacks.push(isEnded(attack.run(address, subprotocol)));
        await context.sleep(APART_MS);
      }
    }
    const ended = await Promise.all(attacks);
    const rejected = ended.filter(Boolean).length;
    context.prove('every malformed connection was rejected or closed', () => rejected === attacks.length);
    context.prove('no node restarted', (before, after) => starts(before) === starts(after));
    context.measure('memory growth in MiB', ((await residentBytes(pid)) - bytesBefore) / MIB, {
      atMost: MAX_GROWTH_BYTES / MIB,
    });
    // The attacker runs in this process, and so do the proxies between the nodes. So an election does not
    // have to be the nodes' fault.
    context.measureMs('longest time without a write', context.gapSince(sinceMs), { atMost: 3 * E_MS });
    await context.sleep(500);
  },
};

export const combinedFaults: Scenario = {
  row: 62,
  name: 'a killed follower, a paused leader, a clock jump, packet loss and a one-way partition overlap',
  guarantee: 'every node serves requests within 30000 ms after the faults end',
  nodes: 5,
  needs: ['kill9', 'restart', 'pause', 'clockJump', 'lose', 'oneWay'],
  minOperations: 60,
  async run(context) {
    const { cluster } = context;
    const { leader, followers } = await context.roles();
    const [a, b, c, d] = context.take(followers, 4);
    await cluster.lose(link(leader, a), 30);
    await cluster.oneWay(b, c);
    context.proveStopped([c], [b]);
    await cluster.kill9(d);
    context.proveKills(1);
    await context.sleep(700);
    await cluster.pause(leader);
    context.provePauses(1);
    await cluster.clockJump(a, 3_600_000);
    context.proveFaults(1);
    await context.sleep(1_200);
    await cluster.restart(d, { ready: false });
    await context.sleep(1_000);
    await cluster.resume(leader);
    await context.sleep(800);
    const sinceMs = context.now;
    await cluster.heal();
    context.measureMs(
      'time from healing until every node serves',
      await context.timeToServiceOnAll(sinceMs),
      {
        atMost: 30_000,
      },
    );
    await context.sleep(1_000);
  },
};

async function isEnded(attack: Promise<string>): Promise<boolean> {
  try {
    await attack;
    return true;
  } catch {
    return false;
  }
}

async function codeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return 'none';
  } catch (error) {
    return QuorateError.is(error) ? error.code : String(error);
  }
}

function starts({ nodes }: Awaited<ReturnType<ScenarioContext['cluster']['proof']>>): number {
  return nodes.reduce((sum, node) => sum + node.starts, 0);
}
