/**
 * Controls simulated faults of the machine below one process. The process loads machine-faults.c, which reads
 * the settings written here.
 */
import { closeSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';

import { discardUnsynced } from './unsynced.mjs';

const PAGE_BYTES = 32;
const SYNC_OFFSET = 8;
const STALL_OFFSET = 12;
const DIES_AT_OFFSET = 16;
const DIES_AFTER_OFFSET = 20;
/** The process writes this field; the test writes the others. */
const BEGUN_OFFSET = 24;
const FASTER_OFFSET = 28;
const LEDGER_LINE_BYTES = 24;
const NANOSECONDS = 1_000_000n;

export type SyncMode = 'works' | 'fails' | 'lies';

const SYNC_CODES: Readonly<Record<SyncMode, number>> = { works: 0, fails: 1, lies: 2 };

export class Machine {
  readonly #library: string;
  readonly #page: string;
  readonly #ledger: string;
  readonly #controls = Buffer.alloc(PAGE_BYTES);
  #clockAheadMs = 0;

  constructor(library: string, dir: string, name: string) {
    this.#library = library;
    this.#page = path.join(dir, `${name}.machine`);
    this.#ledger = path.join(dir, `${name}.ledger`);
    writeFileSync(this.#page, this.#controls);
  }

  /** The environment for starting the process. */
  get env(): Readonly<Record<string, string>> {
    return {
      LD_PRELOAD: this.#library,
      QUORATE_TEST_MACHINE: this.#page,
      QUORATE_TEST_LEDGER: this.#ledger,
    };
  }

  /** Changes the wall clock by this amount, in addition to earlier jumps. */
  jumpClock(ms: number): void {
    this.#clockAheadMs += ms;
    this.#controls.writeBigInt64LE(BigInt(this.#clockAheadMs) * NANOSECONDS, 0);
    this.#write();
  }

  /**
   * All clocks of the process run faster by this percentage, including the monotonic one. Negative values
   * make them slower.
   */
  setClockFaster(percent: number): void {
    this.#controls.writeInt32LE(percent * 10, FASTER_OFFSET);
    this.#write();
  }

  setSync(mode: SyncMode): void {
    this.#controls.writeInt32LE(SYNC_CODES[mode], SYNC_OFFSET);
    this.#write();
  }

  setStall(ms: number): void {
    this.#controls.writeInt32LE(ms, STALL_OFFSET);
    this.#write();
  }

  /** Kills the process at the `nth` sync from now. */
  setCrash(nth: number, when: 'before' | 'after'): void {
    this.#controls.writeInt32LE(this.#syncsBegun() + nth, DIES_AT_OFFSET);
    this.#controls.writeInt32LE(when === 'after' ? 1 : 0, DIES_AFTER_OFFSET);
    this.#write();
  }

  /** For the next start of the process. */
  clearCrash(): void {
    this.#controls.writeInt32LE(0, DIES_AT_OFFSET);
    this.#write();
  }

  /** Ends all faults of the clock and of syncs. */
  heal(): void {
    this.#clockAheadMs = 0;
    this.#controls.fill(0);
    this.#write();
  }

  /** Removes what was not synced from the files in the directory, while the process is down. */
  async discardUnsynced(dir: string): Promise<number> {
    return await discardUnsynced(dir, await this.syncedSizes());
  }

  /** Returns the length of each file at its last sync, by `device:inode`. */
  async syncedSizes(): Promise<ReadonlyMap<string, number>> {
    const ledger = await readFile(this.#ledger);
    const sizes = new Map<string, number>();
    for (let at = 0; at + LEDGER_LINE_BYTES <= ledger.length; at += LEDGER_LINE_BYTES) {
      const inode = `${ledger.readBigInt64LE(at)}:${ledger.readBigInt64LE(at + 8)}`;
      sizes.set(inode, Number(ledger.readBigInt64LE(at + 16)));
    }
    return sizes;
  }

  #syncsBegun(): number {
    return readFileSync(this.#page).readInt32LE(BEGUN_OFFSET);
  }

  /** Writes in place, because the process has mapped the page. */
  #write(): void {
    const page = openSync(this.#page, 'r+');
    writeSync(page, this.#controls, 0, BEGUN_OFFSET, 0);
    writeSync(page, this.#controls, FASTER_OFFSET, PAGE_BYTES - FASTER_OFFSET, FASTER_OFFSET);
    closeSync(page);
  }
}
