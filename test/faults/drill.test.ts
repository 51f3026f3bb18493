/** @module-tag long */
import { expect } from 'vitest';

import { quorate } from '../process/cli/cli-process.ts';
import { type Database, startCluster } from '../support/cluster.ts';
import { report } from '../support/report.ts';
import { testOverTrials } from '../support/trials/trials.ts';

const EVERY_MS = 10;
/** The tolerated difference between the measurements of two clients. */
const APART_MS = 100;

/** A separate client that writes all the time, independently of the drill. */
class Bystander {
  /** The longest time without an acknowledgement. */
  gapMs = 0;
  /** The longest delay of this process itself. */
  pausedMs = 0;
  readonly #open: Promise<void>[] = [];
  readonly #timer: NodeJS.Timeout;
  #heardAt = performance.now();

  constructor(db: Database) {
    let count = 0;
    let tickedAt = performance.now();
    this.#timer = setInterval(() => {
      const now = performance.now();
      this.pausedMs = Math.max(this.pausedMs, now - tickedAt - EVERY_MS);
      tickedAt = now;
      count += 1;
      this.#open.push(this.#write(db, `bystander/${count}`));
    }, EVERY_MS);
  }

  async #write(db: Database, key: string): Promise<void> {
    await db.put(key, '');
    const now = performance.now();
    this.gapMs = Math.max(this.gapMs, now - this.#heardAt);
    this.#heardAt = now;
  }

  /** Rejects if one of its writes failed. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#open);
  }
}

for (const fault of ['leader-pause', 'leader-isolate']) {
  const title = `${fault} measures the interruption that another client sees, and no write is lost or fails`;
  testOverTrials(title, {}, async (bound) => {
    await using cluster = await startCluster({ env: { QUORATE_DRILLS: 'true' } });
    const db = await cluster.connect();
    await db.put('bystander/0', '');
    const struck = await cluster.leader();
    const bystander = new Bystander(db);
    // Enough time for an election on a busy machine.
    const ended = await quorate([
      'drill',
      fault,
      '--for',
      '3s',
      '-o',
      'json',
      '--endpoints',
      cluster.endpoints,
    ]);
    await bystander.stop();
    expect(ended).toMatchObject({ code: 0 });
    const { node, measured } = JSON.parse(ended.out);
    expect(node).toBe(struck.id);
    expect(measured).toMatchObject({ lostWrites: 0, doubleWrites: 0, staleReads: 0 });
    bound(() => expect(measured.leader, 'the fault was one').not.toBe(struck.id));
    expect(measured.noticedMs).toBeLessThanOrEqual(measured.electedMs);
    expect(measured.writes.failed).toEqual({});
    const slackMs = APART_MS + measured.pausedMs + bystander.pausedMs;
    report(
      `${fault}: noticed after ${measured.noticedMs} ms, ${measured.leader} led after ${measured.electedMs} ms; without an ` +
        `acknowledged write for ${measured.writes.gapMs} ms, and somebody else for ${Math.round(bystander.gapMs)} ms`,
    );
    bound(() => expect(Math.abs(measured.writes.gapMs - bystander.gapMs)).toBeLessThanOrEqual(slackMs));
  });
}
