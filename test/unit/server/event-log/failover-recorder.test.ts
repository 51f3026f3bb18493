import { expect, test } from 'vitest';

import { MAX_EVENT_LOG_RECORDS } from '../../../../src/kv/event-log/event-log-table.ts';
import { LeaderView } from '../../../../src/server/contract/leader-view.ts';
import { parseEventDetails } from '../../../../src/server/event-log/event-log.ts';
import {
  FailoverRecorder,
  type ObservedRuntime,
} from '../../../../src/server/event-log/failover-recorder.ts';
import { asMemberId } from '../../../../src/wire/names/member-id.ts';
import { machineClient } from '../../../support/machine-client.ts';
import { Store } from '../../kv/store.ts';

/** A node with a manual clock. The nodes of a test share one real state machine. A read takes 20 ms. */
class Node {
  readonly warnings: string[] = [];
  failing: 'reads' | 'writes' | null = null;
  /** How long before each observation the leader's last message has arrived. */
  silentMs = 0;
  readonly #store: Store;
  readonly #view: LeaderView;
  readonly #recorder: FailoverRecorder;
  readonly #tasks: (() => void)[] = [];
  #terms: number[];
  #now = 0;
  #clusterTimeMs = 0;

  /** `logTerms` are the terms of the entries that the node has at its start. */
  constructor(id: string, store = new Store(), logTerms: number[] = []) {
    this.#store = store;
    this.#terms = logTerms;
    this.#view = new LeaderView(asMemberId(id), 0);
    const say = (_: object, message: string): void => void this.warnings.push(message);
    const schedule = (_ms: number, task: () => void): (() => void) => {
      this.#tasks.push(task);
      return () => {};
    };
    this.#recorder = new FailoverRecorder({
      clock: { now: () => this.#now, schedule, endOfTurn: () => () => {} },
      wallNow: () => this.#now,
      log: { error: say, warn: say, info: say, debug: () => {} },
      client: machineClient({
        term: 1,
        revision: () => store.machine.revision,
        query: () => {
          if (this.failing === 'reads') throw new Error('no leader serves');
          this.#now += 20;
          return { type: 'get', records: [] };
        },
        apply: (operation) => {
          if (this.failing === 'writes') throw new Error('no leader serves');
          return store.response(operation);
        },
      }),
    });
  }

  get #runtime(): ObservedRuntime {
    const raft = {
      clusterTimeMs: this.#clusterTimeMs,
      commitIndex: 1,
      leaderHeardAt: this.#now - this.silentMs,
      termsThrough: () => this.#terms.map((term) => ({ term, id: 0, from: 1 })),
      status: () => ({ base: { index: 0, term: 0 } }),
    };
    return {
      isServing: true,
      raft,
      machine: { clusterTimeMs: 0, eventLog: this.#store.machine.eventLog },
      loop: { view: this.#view },
    };
  }

  /**
   * Runs turns at the time `now`, in which the node knows this leader, until it has no more requests to make.
   */
  async sees(
    now: number,
    leader: string | null,
    term: number,
    clusterTimeMs: number,
    mark?: 'transfer',
  ): Promise<void> {
    const known = leader === null ? null : asMemberId(leader);
    this.#now = now;
    this.#clusterTimeMs = clusterTimeMs;
    if (known !== null && this.failing !== 'reads') this.#terms = [...this.#terms.slice(-1), term];
    const role = known === this.#view.self ? 'leader' : 'follower';
    this.#view.update({ leader: known, term, role, isTransfer: mark === 'transfer' }, now);
    for (
      this.#recorder.observe(this.#runtime);
      this.#tasks.length > 0;
      this.#recorder.observe(this.#runtime)
    ) {
      this.#tasks.pop()?.();
      await new Promise(setImmediate);
    }
  }

  get records(): readonly object[] {
    return this.#store.machine.eventLog.failover.map((record) => ({
      atMs: record.atMs,
      ...parseEventDetails(record),
    }));
  }
}

/** Returns a node that last heard n1, the leader of term 1, at 5 s and missed it at 5.6 s. */
async function bereft(id: string, store?: Store): Promise<Node> {
  const node = new Node(id, store);
  await node.sees(5_000, 'n1', 1, 5_000);
  await node.sees(5_600, null, 1, 5_000);
  return node;
}

test("an outage begins with the leader's last message, although the node was observed only later", async () => {
  const node = new Node('n2');
  node.silentMs = 90;
  await node.sees(5_090, 'n1', 1, 5_000);
  await node.sees(5_600, null, 1, 5_000);
  await node.sees(5_700, 'n2', 2, 5_000);
  expect(node.records).toMatchObject([{ noticedMs: 600, electedMs: 700 }]);
});

test('a new leader records the failover once, with times measured from the last message of the old leader', async () => {
  const store = new Store();
  const leader = await bereft('n2', store);
  const follower = await bereft('n3', store);
  for (const node of [leader, follower]) await node.sees(5_700, 'n2', 2, 5_000);
  for (const node of [leader, follower]) await node.sees(9_000, 'n2', 2, 8_300);
  const times = { noticedMs: 600, electedMs: 700, servedMs: 720 };
  expect(leader.records).toEqual([{ atMs: 5_000, from: 'n1', fromTerm: 1, to: 'n2', term: 2, ...times }]);
  expect(store.machine).toMatchObject({ revision: 1, keyCount: 0 });
});

test('a first election and a transfer are no outages, and the loss of the successor is one', async () => {
  const node = new Node('n1');
  await node.sees(1_000, 'n1', 1, 0);
  await node.sees(1_100, null, 2, 80, 'transfer');
  await node.sees(1_110, 'n2', 2, 80);
  expect(node.records).toEqual([]);
  await node.sees(1_200, null, 2, 80, 'transfer');
  await node.sees(1_300, 'n1', 3, 80);
  expect(node.records).toMatchObject([{ from: 'n2', to: 'n1', servedMs: 210 }]);
});

test('an outage goes on until a leader serves, however many elections that takes', async () => {
  const node = await bereft('n2');
  node.failing = 'reads';
  await node.sees(162_000, 'n2', 2, 5_000);
  await node.sees(162_600, null, 2, 5_000);
  node.failing = null;
  await node.sees(167_000, 'n2', 3, 5_000);
  expect(node.records).toMatchObject([{ atMs: 5_000, fromTerm: 1, term: 3, servedMs: 162_020 }]);
});

test('a restarted leader records an unknown length, and a follower that ran throughout adds the real one', async () => {
  const store = new Store();
  const witness = await bereft('n3', store);
  await new Node('n2', store, [1]).sees(162_000, 'n2', 2, 5_000);
  await witness.sees(162_000, 'n2', 2, 5_000);
  await witness.sees(164_000, 'n2', 2, 7_000);
  expect(witness.records).toMatchObject([
    { fromTerm: 1, term: 2, servedMs: null },
    { fromTerm: 1, term: 2, servedMs: 157_020 },
  ]);
});

test('the time in which only this node was partitioned does not count as an outage', async () => {
  const returning = await bereft('n3');
  const elected = await bereft('n2');
  await returning.sees(60_000, 'n2', 2, 59_990);
  await returning.sees(70_000, 'n2', 2, 69_990);
  expect(returning.records).toEqual([]);
  await elected.sees(60_000, 'n2', 2, 59_700);
  expect(elected.records).toMatchObject([{ atMs: 59_700, servedMs: 320 }]);
});

test('a leader that was paused and not replaced records the pause', async () => {
  const node = new Node('n1');
  await node.sees(1_000, 'n1', 1, 1_000);
  await node.sees(31_020, 'n1', 1, 1_000);
  expect(node.records).toMatchObject([{ from: 'n1', to: 'n1', servedMs: 30_020 }]);
});

test.each([
  [2, 1, 0],
  [5, 0, 1],
])('after %i failed writes there are %i records and %i warnings', async (failures, records, warnings) => {
  const node = await bereft('n2');
  for (let second = 0; second < 8; second += 1) {
    node.failing = second < failures ? 'writes' : null;
    await node.sees(6_000 + 1_100 * second, 'n2', 2, 5_000 + 1_100 * second);
  }
  expect([node.records.length, node.warnings.length]).toEqual([records, warnings]);
});

test('the oldest failover records are deleted when their number exceeds the limit', async () => {
  const node = new Node('n1');
  for (let term = 1; term <= MAX_EVENT_LOG_RECORDS.failover + 3; term += 1) {
    await node.sees(1_000 * term, null, term, 0);
    await node.sees(1_000 * term + 100, 'n1', term, 0);
  }
  expect(node.records).toHaveLength(MAX_EVENT_LOG_RECORDS.failover);
  expect(node.records[0]).toMatchObject({ fromTerm: 3 });
});
