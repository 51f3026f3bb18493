import { describe, expect, test } from 'vitest';

import { Kernel } from '../../../simulator/kernel/kernel.ts';

describe('events', () => {
  test('run in the order of their times, and simultaneous ones in the order in which they were scheduled', async () => {
    const kernel = new Kernel();
    const ran: string[] = [];
    const times = Array.from({ length: 500 }, (_, i) => (i * 7919) % 50);
    times.forEach((atMs, i) => kernel.schedule(atMs, () => ran.push(`${atMs} ${i}`)));
    await kernel.run(100);
    const expected = times.map((atMs, i) => ({ atMs, i })).toSorted((a, b) => a.atMs - b.atMs || a.i - b.i);
    expect(ran).toEqual(expected.map(({ atMs, i }) => `${atMs} ${i}`));
    expect(kernel.events).toBe(500);
  });

  test('for the current moment run after those that were already scheduled for it', async () => {
    const kernel = new Kernel();
    const ran: string[] = [];
    kernel.schedule(1, () => {
      ran.push('first');
      kernel.schedule(0, () => ran.push('third'));
    });
    kernel.schedule(1, () => ran.push('second'));
    await kernel.run(1);
    expect(ran).toEqual(['first', 'second', 'third']);
  });

  test('that were cancelled do not run, even if a simultaneous event cancelled them', async () => {
    const kernel = new Kernel();
    const ran: string[] = [];
    kernel.schedule(5, () => cancel());
    const cancel = kernel.schedule(5, () => ran.push('cancelled'));
    kernel.schedule(5, () => ran.push('kept'));
    await kernel.run(5);
    expect(ran).toEqual(['kept']);
  });

  test('run up to and including the given time, and the others wait for the next run', async () => {
    const kernel = new Kernel();
    const ran: number[] = [];
    for (const atMs of [1, 2, 3]) kernel.schedule(atMs, () => ran.push(kernel.now()));
    await kernel.run(2);
    expect({ ran: [...ran], now: kernel.now() }).toEqual({ ran: [1, 2], now: 2 });
    await kernel.run(10);
    expect({ ran, now: kernel.now() }).toEqual({ ran: [1, 2, 3], now: 10 });
  });

  test.each([-1, Number.NaN])('cannot be scheduled %d ms from now', (delayMs) => {
    expect(() => new Kernel().schedule(delayMs, () => {})).toThrow(RangeError);
  });
});

test('promises settle between events: a chain of any length finishes before the next simultaneous event', async () => {
  const kernel = new Kernel();
  const ran: string[] = [];
  const chain = async (): Promise<void> => {
    for (let step = 0; step < 50; step += 1) await Promise.resolve();
    ran.push('chain');
  };
  kernel.schedule(1, () => {
    kernel.expectMicrotasks();
    void chain();
  });
  kernel.schedule(1, () => ran.push('next'));
  await kernel.run(1);
  expect(ran).toEqual(['chain', 'next']);
});

test('events that a promise schedules for the current moment still belong to this run', async () => {
  const kernel = new Kernel();
  const ran: string[] = [];
  kernel.schedule(1, () => {
    kernel.expectMicrotasks();
    void Promise.resolve().then(() => kernel.schedule(0, () => ran.push('scheduled')));
  });
  await kernel.run(1);
  expect(ran).toEqual(['scheduled']);
});

describe('a run ends', () => {
  test('when an event throws, with that exception and at the time of that event', async () => {
    const kernel = new Kernel();
    kernel.schedule(3, () => {
      throw new Error('at three');
    });
    await expect(kernel.run(10)).rejects.toThrow('at three');
    expect(kernel.now()).toBe(3);
  });

  test('if events are scheduled for the current moment without end, because virtual time would never advance', async () => {
    const kernel = new Kernel();
    const spin = (): void => void kernel.schedule(0, spin);
    kernel.schedule(1, spin);
    await expect(kernel.run(10)).rejects.toThrow('too many events at the same time');
  });

  test('with the first reported failure, before another event runs', async () => {
    const kernel = new Kernel();
    const ran: string[] = [];
    kernel.schedule(1, () => {
      kernel.fail(new Error('first'));
      kernel.fail(new Error('second'));
    });
    kernel.schedule(1, () => ran.push('next'));
    await expect(kernel.run(10)).rejects.toThrow('first');
    expect(ran).toEqual([]);
  });
});
