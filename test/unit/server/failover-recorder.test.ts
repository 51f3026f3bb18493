import { expect, test } from 'vitest';
import type { Failover } from '../../../src/server/loop/leader-view.ts';
import { MAX_LOGBOOK_RECORDS } from '../../../src/kv/logbook/logbook-table.ts';
import { FailoverRecorder } from '../../../src/server/leader/failover-recorder.ts';
import { Store, text } from '../kv/store.ts';
import { machineClient } from '../../support/machine-client.ts';

const LOSS: Failover = { from: 'n1', fromTerm: 7, to: 'n2', term: 8, lostAt: 5_600 };

/** A new leader with a real state machine and manual clocks. */
class NewLeader {
  readonly store = new Store();
  readonly warnings: string[] = [];
  readonly #tasks: (() => void)[] = [];
  writes = 0;
  now = 5_700;
  isLost = false;

  /** Resolves when the record is stored or has been abandoned. */
  async elected(loss: Failover, heardAt = 5_000): Promise<void> {
    const say = (_: object, message: string): void => void this.warnings.push(message);
    const records = new FailoverRecorder({
      clock: {
        now: () => this.now,
        schedule: (_ms, task) => {
          this.#tasks.push(task);
          return () => {};
        },
        endOfTurn: () => () => {},
      },
      wallNow: () => Date.parse('2026-12-22T10:00:00.000Z') + this.now,
      log: { error: say, warn: say, info: say, debug: say },
      client: machineClient({
        term: 8,
        revision: () => this.store.machine.revision,
        query: () => {
          if (this.isLost) throw new Error('the leader is lost');
          this.now += 20;
          return { type: 'get', records: [] };
        },
        apply: (operation) => {
          this.writes += 1;
          return this.store.response(operation);
        },
      }),
    });
    records.onElected(loss, heardAt);
    expect(this.#tasks, 'nothing is requested within the turn').toHaveLength(1);
    this.#tasks.pop()?.();
    await new Promise(setImmediate);
  }

  get records(): readonly string[] {
    return this.store.machine.logbook.failover.map(
      ({ atMs, details }) => `${new Date(atMs).toISOString()} ${text(details)}`,
    );
  }
}

test('a new leader records the failover once, with times measured from the last message of the old leader', async () => {
  const leader = new NewLeader();
  await leader.elected(LOSS);
  const times = '"noticedMs":600,"electedMs":700,"servedMs":720';
  expect(leader.records).toEqual([
    `2026-12-22T10:00:05.000Z {"from":"n1","fromTerm":7,"to":"n2","term":8,${times}}`,
  ]);
  expect(leader.writes).toBe(1);
  expect(leader.store.machine).toMatchObject({ revision: 1, keyCount: 0 });
});

test('for a reelected leader, failover times are measured from when it detected the loss of its majority', async () => {
  const leader = new NewLeader();
  await leader.elected({ ...LOSS, to: 'n1' }, 10);
  expect(leader.records[0]).toContain('"noticedMs":0,"electedMs":100,"servedMs":120');
});

test('a leader that is lost before it has served records nothing, and warns', async () => {
  const leader = new NewLeader();
  leader.isLost = true;
  await leader.elected(LOSS);
  expect(leader.writes).toBe(0);
  expect(leader.warnings).toHaveLength(1);
});

test('the oldest failover records are deleted when their number exceeds the limit', async () => {
  const leader = new NewLeader();
  for (let count = 0; count < MAX_LOGBOOK_RECORDS.failover + 2; count += 1) {
    const lostAt = count * 1_000;
    leader.now = lostAt + 100;
    await leader.elected({ ...LOSS, lostAt }, lostAt);
  }
  expect(leader.records).toHaveLength(MAX_LOGBOOK_RECORDS.failover);
  expect(leader.records[0]).toContain('10:00:02.000Z');
});
