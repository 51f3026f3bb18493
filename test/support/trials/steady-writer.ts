/** Clients that write at a constant rate, far below the cluster's capacity, and record each outcome. */

export interface Writer {
  put(key: string, value: string): Promise<{ readonly revision: number }>;
}

const LANES = 8;
const PAUSE_MS = 10;
const VALUE = 'x'.repeat(256);

export class SteadyWriter {
  /** The revisions of acknowledged writes by key. */
  readonly acknowledged = new Map<string, number>();
  /** The error codes of the other writes. */
  readonly failures: string[] = [];
  #count = 0;
  #stopped = false;
  readonly #lanes: readonly Promise<void>[];

  constructor(db: Writer) {
    this.#lanes = Array.from({ length: LANES }, () => this.#write(db));
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#lanes);
  }

  async #write(db: Writer): Promise<void> {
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
