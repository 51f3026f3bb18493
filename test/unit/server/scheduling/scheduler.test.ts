import { describe, expect, it } from 'vitest';

import type { Principal } from '../../../../src/kv/contract/principal.ts';
import { Lane, type LaneOptions, type LaneTask } from '../../../../src/server/scheduling/lane.ts';
import { MemoryBudget } from '../../../../src/server/scheduling/memory-budget.ts';
import { Scheduler, TURN_BUDGETS } from '../../../../src/server/scheduling/scheduler.ts';
import { hostClock, newScheduler } from '../../../support/scheduler.ts';

/** A lane of 4 ms, with tasks that never end unless they are told to. */
class LaneFixture {
  readonly lane: Lane;
  readonly spentUs: Record<string, number> = {};

  constructor(options: Partial<LaneOptions> = {}) {
    this.lane = new Lane({ budget: { maxUs: 4_000 }, ...options });
  }

  task(name: string, costUs: number, result: ReturnType<LaneTask['run']> = 'more'): LaneTask {
    const principal: Principal = `user:${name.slice(0, 1)}`;
    const run = (): typeof result => {
      this.spentUs[name] = (this.spentUs[name] ?? 0) + costUs;
      this.lane.charge(principal, costUs);
      return result;
    };
    return { principal, run };
  }

  turns(count: number): void {
    for (let turn = 0; turn < count; turn += 1) {
      this.lane.resetBudget();
      this.lane.runTasks();
    }
  }

  ratio(one: string, other: string): number {
    return (this.spentUs[one] ?? 0) / (this.spentUs[other] ?? 0);
  }
}

describe('a lane', () => {
  it('gives principals time by their weights, whatever the number and the size of their tasks', () => {
    const fixture = new LaneFixture({ weights: new Map([['user:c', 3]]) });
    for (let count = 0; count < 100; count += 1) fixture.lane.add(fixture.task('a', 200));
    fixture.lane.add(fixture.task('b', 20_000));
    fixture.lane.add(fixture.task('c', 200));
    fixture.turns(1_000);
    expect(fixture.ratio('a', 'b')).toBeCloseTo(1, 1);
    expect(fixture.ratio('c', 'a')).toBeCloseTo(3, 1);
  });

  it('keeps the debt of a principal that has one costly task at a time', () => {
    const fixture = new LaneFixture();
    fixture.lane.add(fixture.task('a', 200));
    for (let turn = 0; turn < 1_000; turn += 1) {
      if (!fixture.lane.hasTasksOf('user:b')) fixture.lane.add(fixture.task('b', 20_000, 'done'));
      fixture.turns(1);
    }
    expect(fixture.ratio('a', 'b')).toBeCloseTo(1, 1);
  });

  it('stops a principal at its part of the turn, and lets another one use the rest immediately', () => {
    const fixture = new LaneFixture({ budget: { maxUs: 4_000, maxPrincipalUs: 1_000 } });
    fixture.lane.add(fixture.task('a', 500));
    fixture.turns(1);
    expect(fixture.spentUs).toEqual({ a: 1_000 });
    expect([fixture.lane.mayRun('user:a'), fixture.lane.mayRun('user:b')]).toEqual([false, true]);
  });

  it('runs urgent tasks first, but gives them only half of the time of their principal', () => {
    const fixture = new LaneFixture();
    for (let count = 0; count < 100; count += 1) fixture.lane.add(fixture.task('a old', 200));
    for (let count = 0; count < 2_000; count += 1) {
      fixture.lane.add(fixture.task('a new', 200, 'done'), 'urgent');
    }
    fixture.turns(100);
    expect(Object.keys(fixture.spentUs)).toEqual(['a new', 'a old']);
    expect(fixture.ratio('a new', 'a old')).toBeCloseTo(1, 1);
  });

  it('gives the tasks of a principal equal time, however small their pieces are', () => {
    const fixture = new LaneFixture();
    for (let count = 0; count < 20; count += 1) fixture.lane.add(fixture.task(`a large ${count}`, 500));
    fixture.lane.add(fixture.task('a small', 48), 'urgent');
    fixture.turns(1);
    expect(fixture.spentUs['a small']).toBe(480);
    fixture.turns(1_000);
    expect(fixture.ratio('a small', 'a large 0')).toBeCloseTo(0.96, 1);
  });

  it('asks for no turn while all waiting principals are blocked, and continues when it is woken', () => {
    let isBlocked = true;
    const fixture = new LaneFixture({ isBlocked: () => isBlocked });
    fixture.lane.add(fixture.task('a', 200, 'done'));
    fixture.turns(1);
    expect([fixture.lane.hasWork, fixture.spentUs]).toEqual([false, {}]);
    isBlocked = false;
    fixture.lane.wake();
    fixture.turns(1);
    expect([fixture.lane.isEmpty, fixture.spentUs]).toEqual([true, { a: 200 }]);
  });

  it('runs a task that cannot continue once in each turn, and ends a turn whose tasks report no cost', () => {
    const fixture = new LaneFixture();
    fixture.lane.add(fixture.task('a', 1, 'nextTurn'));
    fixture.lane.add(fixture.task('b', 0));
    fixture.turns(3);
    expect([fixture.spentUs['a'], fixture.lane.hasWork]).toEqual([3, true]);
  });
});

describe('a memory budget', () => {
  it.each([
    [1, ['user:a'], [500]],
    [3, ['user:a'], [750]],
    [1, ['user:a', 'user:b'], [333, 333]],
    [1, ['user:a', 'user:double'], [250, 500]],
  ] as const)(
    'with %d times the free memory gives %j the bytes %j of 1,000',
    (timesFree, principals, bytes) => {
      const budget = new MemoryBudget(timesFree, new Map([['user:double', 2]]));
      const accounts = principals.map((principal) => ({ principal, account: budget.open(principal) }));
      for (let round = 0; round < 1_000; round += 1) {
        for (const { principal, account } of accounts) {
          if (budget.exceededLimit(principal, account.weight, 1_000) === null) {
            budget.reserve(account, account.weight);
          }
        }
      }
      expect(accounts.map(({ account }) => account.bytes)).toEqual(bytes);
    },
  );
});

describe('the scheduler', () => {
  it.each(['io', 'apply', 'reads'] as const)('reduces the budget of %s while turns are late', (name) => {
    const scheduler = newScheduler();
    const fullUs = scheduler[name].remainingUs('user:a');
    const scaleAt = (now: number, pausedMs: number): number => {
      scheduler.beginTurn(now, pausedMs);
      return scheduler[name].remainingUs('user:a') / fullUs;
    };
    expect(scaleAt(50, 50)).toBe(1);
    expect(scaleAt(250, 200)).toBe(1 / 4);
    expect(scaleAt(10_000, 9_000)).toBe(1 / 8);
  });

  it.each(['io', 'apply', 'reads'] as const)(
    'starts %s with a small budget that grows only with use',
    (name) => {
      const scheduler = new Scheduler({ clock: hostClock, hasMemoryFor: () => true });
      const lane = scheduler[name];
      scheduler.beginTurn(60_000);
      expect(lane.maxUs).toBe(TURN_BUDGETS[name].maxUs / 8);
      for (let turn = 1; turn <= 40; turn += 1) {
        lane.charge('node', lane.maxUs);
        scheduler.beginTurn(60_000 + turn);
      }
      expect(lane.maxUs).toBe(TURN_BUDGETS[name].maxUs);
    },
  );
});
