/** Clients that write at a constant rate, far below the cluster's capacity, and record each outcome. */
const LANES = 8;
const PAUSE_MS = 10;
const VALUE = 'x'.repeat(256);

/** @typedef {{ put(key: string, value: string): Promise<{ revision: number }> }} Writer */

export class SteadyWriter {
  /** The revisions of acknowledged writes by key. @type {Map<string, number>} */
  acknowledged = new Map();
  /** The error codes of the other writes. @type {string[]} */
  failures = [];
  #count = 0;
  #stopped = false;
  #lanes;

  /** @param {Writer} db */
  constructor(db) {
    this.#lanes = Array.from({ length: LANES }, () => this.#write(db));
  }

  async stop() {
    this.#stopped = true;
    await Promise.all(this.#lanes);
  }

  /** @param {Writer} db */
  async #write(db) {
    while (!this.#stopped) {
      this.#count += 1;
      const key = `steady/${this.#count}`;
      try {
        const { revision } = await db.put(key, VALUE);
        this.acknowledged.set(key, revision);
      } catch (error) {
        this.failures.push(error instanceof Error && 'code' in error ? String(error.code) : String(error));
      }
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }
}
