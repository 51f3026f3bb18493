import { expect, test } from 'vitest';

import { IMMEDIATELY, NEVER, TimerQueue } from '../../../../src/server/scheduling/timer-queue.ts';
import { LoopFixture } from '../loop/loop-fixture.ts';

test('timers that are due run once each, in the order of their creation', () => {
  const timers = new TimerQueue();
  const ran: string[] = [];
  const [first, second, third] = ['first', 'second', 'third'].map((name) =>
    timers.add((now) => void ran.push(`${name} at ${now}`)),
  );
  expect(timers.nextAt).toBe(NEVER);
  first?.runBy(20);
  second?.runBy(10);
  second?.runBy(40);
  third?.runBy(30);
  expect(timers.nextAt).toBe(10);
  for (const now of [9, 20, 21]) timers.runDue(now);
  expect(ran).toEqual(['first at 20', 'second at 20']);
  expect(timers.nextAt).toBe(30);
});

test('a timer that sets itself again runs in the next turn, so that it cannot hold up this one', () => {
  const timers = new TimerQueue();
  let runs = 0;
  const timer = timers.add(() => {
    runs += 1;
    timer.runBy(IMMEDIATELY);
  });
  timer.runBy(IMMEDIATELY);
  timers.runDue(5);
  expect([runs, timers.nextAt]).toEqual([1, IMMEDIATELY]);
});

test('a turn without an event or a due timer does not drain the Raft core', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeFollower(10);
  const wakeAt = fixture.settle(10);
  fixture.raft.drain = () => expect.unreachable('the turn has nothing to do');
  expect(fixture.loop.turn(wakeAt - 1)).toBe(wakeAt);
});
