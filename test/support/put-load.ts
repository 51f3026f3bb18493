import { QuorateError } from '../../src/client/index.ts';
import type { Database } from './cluster.ts';

const LANES = 8;
const TIMEOUT_MS = 1_000;
const VALUE = 'x'.repeat(256);

/** Clients that put new keys until they are stopped, and record the responses. */
export class PutLoad {
  /** The revision of each acknowledged key. */
  readonly acknowledged = new Map<string, number>();
  /** The error codes of the other puts. The newest is last. */
  readonly failures: string[] = [];
  readonly #lanes: readonly Promise<void>[];
  #count = 0;
  #stopped = false;

  constructor(db: Database) {
    this.#lanes = Array.from({ length: LANES }, () => this.#work(db));
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#lanes);
  }

  async #work(db: Database): Promise<void> {
    while (!this.#stopped) {
      this.#count += 1;
      const key = `load/${this.#count}`;
      try {
        const { revision } = await db.put(key, VALUE, { timeoutMs: TIMEOUT_MS });
        this.acknowledged.set(key, revision);
      } catch (error) {
        if (!QuorateError.is(error)) throw error;
        this.failures.push(error.code);
      }
    }
  }
}

/** Returns the acknowledged keys that are missing or different in the store. */
export async function lostPuts(
  db: Database,
  { acknowledged }: Pick<PutLoad, 'acknowledged'>,
): Promise<readonly string[]> {
  const found = new Map<string, number>();
  for await (const entry of db.scan({ prefix: 'load/' })) found.set(entry.key, entry.modRevision);
  return [...acknowledged].filter(([key, revision]) => found.get(key) !== revision).map(([key]) => key);
}
