import { describe, expect, test } from 'vitest';

import type { LoopEvent } from '../../../../../src/server/contract/loop-types.ts';
import { DiskMonitor, POLL_INTERVAL_MS } from '../../../../../src/server/maintenance/space/disk-monitor.ts';
import type { QuorateError } from '../../../../../src/wire/errors.ts';
import { ManualClock } from '../../../transport/manual-clock.ts';

const MIB = 1_024 * 1_024;
const RESERVE = 64 * MIB;

/** A disk and a node whose states come from the test, with the reports of the watch. */
class Watched {
  readonly clock = new ManualClock();
  readonly posted: LoopEvent[] = [];
  readonly said: string[] = [];
  readonly failures: QuorateError[] = [];
  freeBytes: number | null;
  looks = 0;
  rejection: string | null = null;
  hasQuorumWithoutSelf = true;
  started = 0;
  readonly watch: DiskMonitor;

  constructor(freeBytes: number | null, diskReserveBytes = RESERVE) {
    this.freeBytes = freeBytes;
    const say = (_data: object, message: string): void => void this.said.push(message);
    this.watch = new DiskMonitor({
      settings: { dataDir: '/data', diskReserveBytes },
      machine: {
        clock: this.clock,
        freeBytes: (_dataDir, done) => {
          this.looks += 1;
          done(this.freeBytes);
        },
      },
      log: { error: say, warn: say, info: say, debug: say },
      node: {
        post: (event) => void this.posted.push(event),
        shortages: () => this,
        fail: (error) => void this.failures.push(error),
      },
    });
  }

  async begin(): Promise<boolean> {
    return await this.watch.checkSpaceToStart(() => {
      this.started += 1;
    });
  }

  /** Sets the free space for each of the next checks. */
  lookAt(...freeBytes: readonly (number | null)[]): void {
    for (const each of freeBytes) {
      this.freeBytes = each;
      this.clock.advance(POLL_INTERVAL_MS);
    }
  }
}

async function watched(freeBytes: number): Promise<Watched> {
  const one = new Watched(freeBytes);
  expect(await one.begin()).toBe(true);
  return one;
}

const SHORT = { type: 'space', of: 'disk', isLow: true };
const AMPLE = { type: 'space', of: 'disk', isLow: false };

describe('the check of free disk space', () => {
  test('runs once a second and reports nothing while there is enough space', async () => {
    const one = await watched(RESERVE);
    one.clock.advance(10 * POLL_INTERVAL_MS);
    expect(one.looks).toBe(11);
    expect([one.posted, one.said, one.failures]).toEqual([[], [], []]);
  });

  test('is not repeated if the free space is unknown or no reserve is configured', async () => {
    const silent = new Watched(null);
    const careless = new Watched(0, 0);
    expect([await silent.begin(), await careless.begin()]).toEqual([true, true]);
    expect([silent.clock.pending, careless.clock.pending]).toEqual([0, 0]);
    expect([silent.looks, careless.looks]).toEqual([1, 0]);
  });

  test('leaves no timer behind when it is stopped', async () => {
    const one = await watched(RESERVE);
    one.watch.stop();
    expect(one.clock.pending).toBe(0);
  });
});

describe('a node that is low on disk space', () => {
  test('reports low disk space after each check, and reports recovery once at 1.25 times the reserve', async () => {
    const one = await watched(RESERVE);
    one.lookAt(RESERVE - 1, RESERVE, 1.25 * RESERVE - 1, 1.25 * RESERVE, RESERVE, RESERVE);
    expect(one.posted).toEqual([SHORT, SHORT, SHORT, AMPLE]);
    expect(one.said).toEqual(['free disk space is below diskReserveBytes', 'low disk space cleared']);
  });

  test('still counts as low on space while the free space is unknown', async () => {
    const one = await watched(RESERVE);
    one.lookAt(RESERVE / 2, null, null);
    expect(one.watch.freeBytes).toBe(RESERVE / 2);
    one.lookAt(RESERVE / 2);
    expect(one.posted).toEqual([SHORT, SHORT]);
  });

  test('logs when the cluster begins to reject writes, and when that ends', async () => {
    const one = await watched(RESERVE);
    one.rejection = 'no space (low: n1, n2)';
    one.lookAt(RESERVE, RESERVE);
    one.rejection = null;
    one.lookAt(RESERVE, RESERVE);
    expect(one.said).toEqual([
      'rejecting writes that grow the store: no space (low: n1, n2)',
      'accepting writes that grow the store again',
    ]);
  });
});

describe('a node whose disk is nearly full', () => {
  const nearly = RESERVE / 8 - 1;

  test('exits after three checks in a row if the other nodes can continue without it', async () => {
    const one = await watched(RESERVE);
    one.lookAt(nearly, nearly, RESERVE / 8, nearly, nearly);
    expect(one.failures).toEqual([]);
    one.lookAt(nearly);
    expect(one.failures).toMatchObject([{ code: 'IO_FAILED', outcome: 'not-applied' }]);
    expect(one.failures[0]?.message).toContain('only 7.9 MiB of disk space left');
    expect(one.failures[0]?.details.hint).toContain('resumes once it has 16 MiB');
  });

  test('keeps running if the other nodes cannot continue without it', async () => {
    const one = await watched(RESERVE);
    one.hasQuorumWithoutSelf = false;
    one.lookAt(nearly, nearly, nearly, 0, 0);
    expect(one.failures).toEqual([]);
  });

  test('waits to start until a quarter of the disk reserve is free, and then starts by itself', async () => {
    const one = new Watched(RESERVE / 4 - 1);
    expect(await one.begin()).toBe(false);
    expect(one.watch.waitingFor).toBe('it needs 16 MiB of free disk space');
    one.lookAt(0, null, RESERVE / 4 - 1);
    expect([one.started, one.posted]).toEqual([0, []]);
    one.lookAt(RESERVE / 4);
    expect([one.started, one.watch.waitingFor]).toEqual([1, null]);
    one.lookAt(RESERVE / 4);
    expect([one.started, one.posted]).toEqual([1, [SHORT]]);
  });
});

function runMinutes(one: Watched, minutes: number, freeBytesAt: (minute: number) => number): void {
  for (let minute = 1; minute <= minutes; minute++) {
    one.lookAt(...Array.from({ length: 60 }, () => freeBytesAt(minute)));
  }
}

describe('the forecast', () => {
  const FREE = 1_000 * MIB;

  test('begins after six hours, continues their trend, and forgets what is older', async () => {
    const one = await watched(FREE);
    runMinutes(one, 359, (minute) => FREE - minute * MIB);
    expect(one.watch.projectedFreeBytes).toBeNull();
    runMinutes(one, 1, () => FREE - 360 * MIB);
    expect(one.watch.projectedFreeBytes).toBe(FREE - (360 + 1_440) * MIB);
    runMinutes(one, 360, () => FREE - 360 * MIB);
    expect(one.watch.projectedFreeBytes).toBe(FREE - 360 * MIB);
  });

  test('stays above the reserve for a log that grows and is compacted every half hour', async () => {
    const one = await watched(FREE);
    runMinutes(one, 389, (minute) => FREE - (minute % 30) * 10 * MIB);
    expect(one.watch.projectedFreeBytes).toBeGreaterThan(FREE / 2);
  });
});
