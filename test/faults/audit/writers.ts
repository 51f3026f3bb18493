/**
 * Writers that know their own effects. Each has its own keys and writes sequentially in a session, so each
 * write takes effect once and its response contains the revision. Together they know what each revision has
 * changed, without asking the nodes that serve the watches.
 */
import type { KvRecord } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { WireWatchEvent } from '../../../src/wire/messages/watch-events.ts';
import type { RevisionEvents } from '../../simulator/invariants/service/watches.ts';
import type { Database } from '../../support/cluster.ts';
import { shortened } from './shortened.ts';

export interface WriterOptions {
  readonly lanes: number;
  readonly valueBytes: number;
  /** The pause between a response and the next write. */
  readonly pauseMs?: number;
}

type Step = { readonly put: string; readonly value: Uint8Array<ArrayBuffer> } | { readonly delete: string };

const KEYS_PER_LANE = 8;
/** Longer than any fault of a test. */
const WAIT_TIMEOUT_MS = 60_000;

export class Writers {
  readonly #made: RevisionEvents[] = [];
  readonly #lanes: Promise<unknown>;
  #isOver = false;

  constructor(db: Database, { lanes, valueBytes, pauseMs = 0 }: WriterOptions) {
    const writing = Array.from({ length: lanes }, async (_, lane) => {
      const writer = new Lane(`w/${lane}/`, valueBytes);
      while (!this.#isOver) {
        this.#made.push(await writer.write(db));
        if (pauseMs > 0) await new Promise((resolve) => setTimeout(resolve, pauseMs));
      }
    });
    // `stop` reports a failure. If a test fails before that, its own error explains it.
    this.#lanes = Promise.all(writing);
    this.#lanes.catch(() => {});
  }

  get count(): number {
    return this.#made.length;
  }

  /**
   * Returns what the writers have changed, by revision.
   * @throws if another client has written in the meantime
   */
  async stop(): Promise<readonly RevisionEvents[]> {
    this.#isOver = true;
    await this.#lanes;
    const made = this.#made.toSorted((a, b) => a.revision - b.revision);
    for (const [place, { revision }] of made.entries()) {
      const before = made[place - 1]?.revision ?? revision - 1;
      if (revision !== before + 1) {
        throw new Error(`no writer recorded the revisions between ${before} and ${revision}`);
      }
    }
    return made;
  }
}

/** Writes sequentially to its own keys. */
class Lane {
  readonly #prefix: string;
  readonly #valueBytes: number;
  readonly #records = new Map<string, KvRecord>();
  #count = 0;

  constructor(prefix: string, valueBytes: number) {
    this.#prefix = prefix;
    this.#valueBytes = valueBytes;
  }

  async write(db: Database): Promise<RevisionEvents> {
    this.#count += 1;
    const steps = this.#next();
    const { revision } = await db.txn({ do: steps }, { timeoutMs: WAIT_TIMEOUT_MS });
    return { revision, atMs: 0, events: steps.map((step) => shortened(this.#did(step, revision))) };
  }

  /** Mostly puts, with some deletions and transactions of both. */
  #next(): readonly Step[] {
    const key = this.#key(this.#count);
    if (this.#count % 5 === 0 && this.#records.has(key)) return [{ delete: key }];
    if (this.#count % 7 !== 0) return [this.#put(key)];
    const gone = this.#key(this.#count + 1);
    const steps = [this.#put(key), this.#put(this.#key(this.#count + 2))];
    return this.#records.has(gone) ? [...steps, { delete: gone }] : steps;
  }

  #key(count: number): string {
    return `${this.#prefix}${count % KEYS_PER_LANE}`;
  }

  #put(key: string): Step {
    return { put: key, value: new Uint8Array(Buffer.from(`${this.#count} `.padEnd(this.#valueBytes, key))) };
  }

  #did(step: Step, revision: number): WireWatchEvent {
    const name = 'put' in step ? step.put : step.delete;
    const previous = this.#records.get(name) ?? null;
    const key = Buffer.from(name);
    if (!('put' in step)) {
      this.#records.delete(name);
      return { type: 'delete', key, revision, previous };
    }
    const { createRevision = revision, version = 0 } = previous ?? {};
    const record = {
      key,
      value: step.value,
      createRevision,
      modRevision: revision,
      version: version + 1,
      lease: 0n,
    };
    this.#records.set(name, record);
    return { type: 'put', record, previous };
  }
}
