import type { Db } from 'quorate-kv';

import { waitFor } from '../../support/harness/wait-for.ts';

/** The revision of each acknowledged write, by key. */
export type Notes = ReadonlyMap<string, number>;

const LANES = 32;
const WAIT_TIMEOUT_MS = 20_000;
const PREFIX = 'cuts/';
/**
 * Most values are small. Some large ones fill log files, so that LevelDB starts new files and compacts old
 * ones.
 */
const LARGE_EVERY = 20;
const LARGE_REPEATS = 3_000;

/**
 * Clients that write continuously, and record what was acknowledged. Each write has its own key, and its
 * value is derived from the key.
 */
export class Writers {
  readonly #db: Db;
  readonly #notes = new Map<string, number>();
  #issued = 0;
  #running = false;
  #lanes: readonly Promise<void>[] = [];

  constructor(db: Db) {
    this.#db = db;
  }

  /** Returns a copy with the acknowledged writes of this moment. */
  notes(): Notes {
    return new Map(this.#notes);
  }

  /** Resolves when the first write is acknowledged. */
  async begin(): Promise<void> {
    const before = this.#notes.size;
    this.#running = true;
    this.#lanes = Array.from({ length: LANES }, () => this.#write());
    const isFirst = () => (this.#notes.size > before ? true : undefined);
    await waitFor('an acknowledged write', isFirst, WAIT_TIMEOUT_MS);
  }

  /** Resolves when every write has its response. */
  async rest(): Promise<void> {
    this.#running = false;
    await Promise.all(this.#lanes);
  }

  async #write() {
    while (this.#running) {
      this.#issued += 1;
      const key = `${PREFIX}${this.#issued}`;
      try {
        const { revision } = await this.#db.put(key, valueOf(key));
        this.#notes.set(key, revision);
      } catch {
        // An unacknowledged write may or may not exist.
      }
    }
  }
}

/** Returns one line for each acknowledged write that is missing or different. */
export async function findLostWrites(db: Db, notes: Notes): Promise<string[]> {
  const missed = new Map([...notes.keys()].map((key) => [key, `${key} is not there`]));
  for await (const entry of db.scan({ prefix: PREFIX })) {
    const { key, modRevision } = entry;
    const revision = notes.get(key) ?? modRevision;
    if (modRevision !== revision) {
      missed.set(key, `${key} has revision ${modRevision}, acknowledged was ${revision}`);
    } else if (entry.text() !== valueOf(key)) {
      missed.set(key, `${key} has another value`);
    } else {
      missed.delete(key);
    }
  }
  return [...missed.values()];
}

function valueOf(key: string) {
  const isLarge = Number(key.slice(PREFIX.length)) % LARGE_EVERY === 0;
  return `value of ${key}, `.repeat(isLarge ? LARGE_REPEATS : 1);
}
