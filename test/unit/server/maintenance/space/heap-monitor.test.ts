import { expect, test } from 'vitest';

import type { LoopEvent } from '../../../../../src/server/contract/loop-types.ts';
import type { FullGcStats, HeapMeter } from '../../../../../src/server/host/node-host.ts';
import {
  HeapMonitor,
  nativeBytesOf,
  POLL_INTERVAL_MS,
} from '../../../../../src/server/maintenance/space/heap-monitor.ts';
import { ManualClock } from '../../../transport/manual-clock.ts';

const LIMIT = 1_000;
const SHORT = { type: 'space', of: 'memory', isLow: true };
const AMPLE = { type: 'space', of: 'memory', isLow: false };

/** A heap with this amount in use, part of which is garbage. */
class Heap implements HeapMeter {
  readonly limitBytes = LIMIT;
  readonly limitedBy = 'memory';
  liveBytes = 100;
  garbageBytes = 0;
  isAsked = false;
  #survived: FullGcStats = { bytes: 0, collections: 0 };

  usedBytes(): number {
    return this.liveBytes + this.garbageBytes;
  }

  lastFullGc(): FullGcStats {
    return this.#survived;
  }

  collect(): void {
    this.isAsked = true;
  }

  collected(): void {
    this.isAsked = false;
    this.garbageBytes = 0;
    this.#survived = { bytes: this.liveBytes, collections: this.#survived.collections + 1 };
  }

  stop(): void {}
}

function nothing(): void {}

class Watched {
  readonly clock = new ManualClock();
  readonly heap = new Heap();
  readonly posted: LoopEvent[] = [];
  readonly watch: HeapMonitor;
  readonly state = { keyCount: 0, pinnedEvents: 0 };

  constructor() {
    const log = { error: nothing, warn: nothing, info: nothing, debug: nothing };
    this.watch = new HeapMonitor({
      heap: this.heap,
      nativeBytes: () => {
        const { keyCount, pinnedEvents } = this.state;
        return nativeBytesOf({ keyCount, eventsBeyond: () => pinnedEvents }, 0);
      },
      clock: this.clock,
      log,
      post: (event) => this.posted.push(event),
    });
    this.watch.start();
  }

  /** Checks the heap, which collects garbage on request. */
  poll(times = 1): void {
    for (let poll = 0; poll < times; poll += 1) {
      this.clock.advance(POLL_INTERVAL_MS);
      if (this.heap.isAsked) this.heap.collected();
    }
  }
}

test('garbage does not cause memory pressure, however much there is', () => {
  const node = new Watched();
  for (let times = 0; times < 10; times += 1) {
    node.heap.garbageBytes = 850;
    node.poll(3);
  }
  expect(node.posted).toEqual([]);
});

test('no garbage collection is requested while the heap is not nearly full', () => {
  const node = new Watched();
  node.heap.liveBytes = 700;
  node.poll(100);
  expect(node.heap.lastFullGc().collections).toBe(0);
});

test('a node is under memory pressure while its live heap is nearly full, and recovers below a lower threshold', () => {
  const node = new Watched();
  node.heap.liveBytes = 800;
  node.poll(3);
  expect(node.posted).toEqual([SHORT]);
  node.poll(100);
  expect(node.posted.every((event) => event.type === 'space' && event.isLow)).toBe(true);
  const before = node.posted.length;
  node.heap.liveBytes = 700;
  node.poll(100);
  // Between the two thresholds, the state does not change.
  expect(node.posted.slice(before)).not.toContainEqual(AMPLE);
  node.heap.liveBytes = 600;
  node.poll(100);
  expect(node.posted.at(-1)).toEqual(AMPLE);
  const after = node.posted.length;
  node.poll(100);
  expect(node.posted).toHaveLength(after);
});

test.each([
  ['keys', { keyCount: 4 }],
  ['history beyond its limit', { pinnedEvents: 6 }],
])('the native memory of %s causes memory pressure, until it is freed', (_, state) => {
  const node = new Watched();
  Object.assign(node.state, state);
  node.poll(3);
  expect(node.posted).toEqual([SHORT]);
  expect(node.watch.status.liveBytes).toBeGreaterThanOrEqual(800);
  Object.assign(node.state, { keyCount: 0, pinnedEvents: 0 });
  node.poll(100);
  expect(node.posted.at(-1)).toEqual(AMPLE);
});

test('a heap that is close to the threshold is found to be full within 50 ms', () => {
  const node = new Watched();
  node.heap.liveBytes = 700;
  node.poll();
  node.heap.liveBytes = 760;
  node.clock.advance(25);
  node.heap.collected();
  node.clock.advance(25);
  expect(node.posted).toEqual([SHORT]);
});

test('a stopped heap monitor leaves no timer behind', () => {
  const node = new Watched();
  node.watch.stop();
  expect(node.clock.pending).toBe(0);
});
