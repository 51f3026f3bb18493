/** The driver detects pauses of the process, and tells the loop before the loop sees the time after them. */
import { expect, test } from 'vitest';

import { EventDriver } from '../../../../src/server/loop/event-driver.ts';
import { PauseDetector } from '../../../../src/server/loop/pause-detector.ts';
import type { ClientMessage } from '../../../../src/wire/messages/client-protocol.ts';
import { ManualClock } from '../../transport/manual-clock.ts';
import { increment, LoopFixture, write } from './loop-fixture.ts';

/** The only node of a cluster, run by a real driver. It has one lease of a second, granted 100 ms ago. */
function drivenLeader() {
  const fixture = new LoopFixture(['n1']);
  const clock = new ManualClock();
  const driver: EventDriver = new EventDriver(
    fixture.loop,
    {
      now: () => clock.now(),
      schedule: (delayMs, task) => clock.schedule(delayMs, task),
      endOfTurn: (task) => clock.schedule(0, task),
    },
    {
      stages: fixture.meters.stages,
      timerFired: () => {},
      sample: () => {},
      flush: () => {
        for (const { seq } of fixture.writes.splice(0)) driver.post({ type: 'persisted', through: seq });
      },
      fatal: (error) => expect.unreachable(String(error)),
    },
  );
  const send = (message: ClientMessage): void =>
    driver.post({ type: 'clientMessages', connection: 1, messages: [message] });
  driver.start();
  clock.advance(600);
  send(write(1, { type: 'leaseGrant', id: 1n, ttlMs: 1_000 }));
  clock.advance(100);
  return { machine: fixture.machine, clock, send };
}

test('a lease does not age during a pause that ends with a timer', () => {
  const { machine, clock } = drivenLeader();
  clock.jump(20_000);
  clock.advance(840);
  expect(machine.leaseCount).toBe(1);
  clock.advance(120);
  expect(machine.leaseCount).toBe(0);
});

test('a lease does not age during a pause that ends with a request', () => {
  const { machine, clock, send } = drivenLeader();
  clock.skip(20_000);
  send(increment(2));
  clock.advance(840);
  expect(machine.revision).toBe(2);
  expect(machine.leaseCount).toBe(1);
});

test('cluster time does not advance while the process is paused between receiving and handling a request', () => {
  const { machine, clock, send } = drivenLeader();
  send(increment(2));
  clock.advance(0);
  const { clusterTimeMs, revision } = machine;
  clock.advance(10);
  send(increment(3, 60_000));
  clock.jump(20_000);
  clock.advance(0);
  expect(machine.revision).toBe(revision + 1);
  expect(machine.clusterTimeMs - clusterTimeMs).toBeLessThanOrEqual(10);
});

test('a pause counts from the time at which the loop should have run, and is reported once', () => {
  const pauses = new PauseDetector();
  pauses.expectTurnAt(500);
  expect([700, 700].map((now) => pauses.takePauseMs(now))).toEqual([200, 0]);
});

test('short delays between events add up until the next turn', () => {
  const pauses = new PauseDetector();
  pauses.expectTurnAt(500);
  expect([100, 104, 108, 112, 116].map((now) => pauses.takePauseMs(now))).toEqual([0, 0, 0, 12, 0]);
  pauses.expectTurnAt(120);
  expect(pauses.takePauseMs(129)).toBe(0);
});
