import type { KvRecord, Operation } from '../../../../src/kv/index.ts';
import { ALL, put, SCAN } from '../../../unit/kv/store.ts';
import { DEFAULT_STEPS_PER_TURN, LoopFixture, write } from '../../../unit/server/loop/loop-fixture.ts';

const BYSTANDER = 2;
const PROBE_ID = 1_000_000;
/** Just below the limit on requests in flight on one connection. */
export const BURST = 1_000;

/** A real node loop with two principals: one sends expensive requests, and a bystander keeps writing. */
export class SharedNode {
  readonly #fixture = new LoopFixture(['n1'], {
    stepsPerTurn: DEFAULT_STEPS_PER_TURN,
    maxUncommittedBytes: 64 << 20,
  });
  readonly machine = this.#fixture.machine;
  #nowMs = 600;

  constructor() {
    this.#fixture.connect(BYSTANDER);
    this.#fixture.settle(this.#nowMs);
  }

  get records(): readonly KvRecord[] {
    const limits = { maxPageRecords: 1e9, maxPageBytes: 1 << 20 };
    const records: KvRecord[] = [];
    for (let { start } = ALL; ;) {
      const page = this.machine.query({ ...SCAN, range: { ...ALL, start }, keysOnly: true }, limits);
      const last = page.type === 'scan' ? page.records.at(-1) : undefined;
      if (page.type !== 'scan' || last === undefined) return records;
      records.push(...page.records);
      start = Buffer.concat([last.key, Uint8Array.of(0)]);
    }
  }

  reportFullHeap(): void {
    this.#fixture.loop.step({ type: 'space', of: 'memory', isLow: true }, this.#nowMs);
    this.#fixture.settle(this.#nowMs);
  }

  /**
   * Sends the operations in bursts. Returns the most metered work, in microseconds, that the bystander waited
   * for.
   */
  send(operations: readonly Operation[]): number {
    let longestUs = 0;
    for (let from = 0; from < operations.length; from += BURST) {
      const burst = operations.slice(from, from + BURST);
      for (const [at, operation] of burst.entries()) {
        this.#fixture.receiveFromClient(write(at + 1, operation), this.#nowMs);
      }
      for (
        let open = burst.length;
        open > 0;
        open -= this.#fixture.toClient.splice(0).filter((each) => 'id' in each).length - 1
      ) {
        longestUs = Math.max(longestUs, this.#probe());
        // Renewals wait for a timer.
        if (burst.some(({ type }) => type.endsWith('Renew'))) this.#nowMs += 10;
      }
    }
    return longestUs;
  }

  /** Lets time pass, so that keys and leases expire. Returns the same as `send`. */
  wait(durationMs: number): number {
    let longestUs = 0;
    for (const untilMs = this.#nowMs + durationMs; this.#nowMs < untilMs; this.#nowMs += 40) {
      longestUs = Math.max(longestUs, this.#probe());
      this.#fixture.toClient.length = 0;
    }
    return longestUs;
  }

  #turn(): void {
    const { loop, writes } = this.#fixture;
    for (const { seq } of writes.splice(0)) loop.step({ type: 'persisted', through: seq }, this.#nowMs);
    loop.turn(this.#nowMs);
  }

  #probe(): number {
    const { workUs } = this.machine;
    this.#turn();
    this.#fixture.receiveFromClient(write(PROBE_ID, put('bystander', '')), this.#nowMs, BYSTANDER);
    while (!this.#fixture.toClient.some((each) => 'id' in each && each.id === PROBE_ID)) this.#turn();
    return this.machine.workUs - workUs;
  }
}
