/**
 * Checks that `transact` is serializable. The reference model follows the committed log, and each run of a
 * transaction's function is repeated on a state of the model. The checks know nothing about the comparisons
 * that the SDK sends.
 */
import type { PageOptions } from '../../../../src/client/arguments/options.ts';
import type { Entry } from '../../../../src/raft/index.ts';
import { decodeEnvelope } from '../../../../src/wire/log/envelope.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import { beginEntry } from '../../model/clocks.ts';
import { DEFAULT_CONTEXT } from '../../model/operation-model.ts';
import { stepRequest } from '../../model/requests.ts';
import { bytesToText, EMPTY_STATE, type RecordMap } from '../../model/state.ts';

// Guarantees: READ-5
const SERIALIZABLE = 'a transaction commits only if its reads still hold';
// Guarantees: READ-5
const SNAPSHOT = 'a transaction reads one current snapshot';
const EFFECT = 'a commit has the effect of its writes in call order';
const DURABLE = 'an acknowledged transaction is in the log';

/**
 * Each run that writes also puts its ID into this key, which identifies its commit in the log. No range
 * contains it.
 */
export const RECEIPT_KEY = 'Receipt';

/** A buffered put, or a delete if there is no value. */
interface Write {
  readonly key: string;
  readonly value?: string;
}

/** The keys in [start, end). */
interface TextRange {
  readonly start: string;
  readonly end?: string | undefined;
}

interface RangeDelete {
  readonly deleted: TextRange;
}

/** A read of a range. `seen` is the number of keys, or each entry as `key=value`. */
interface Read extends PageOptions, TextRange {
  readonly after?: string | undefined;
  readonly seen: number | readonly string[];
}

/** One run of a transaction's function. */
export interface Attempt {
  readonly id: string;
  /** The position in the list of states of the newest one when the run began. */
  readonly firstState: number;
  readonly steps: (Read | Write | RangeDelete)[];
  /** The revision of the commit in the log. */
  committedRevision?: number;
  /** The revision that the SDK returned, if the run wrote. */
  acknowledgedRevision?: number;
}

export class TransactInvariants {
  /** The reference model after the last committed entry. */
  model = EMPTY_STATE;
  lastIndex = 0;
  /** All runs so far. The ID of a run is its position. */
  readonly attempts: Attempt[] = [];
  /** The records after each committed request. */
  readonly #states = [EMPTY_STATE.records];
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  beginAttempt(): Attempt {
    const attempt = { id: `${this.attempts.length}`, firstState: this.#states.length - 1, steps: [] };
    this.attempts.push(attempt);
    return attempt;
  }

  /**
   * Checks each commit in the entry, even if its client never gets the response.
   * @throws InvariantViolation
   */
  onApplied(entry: Entry): void {
    const { index, term } = entry;
    if (index <= this.lastIndex) return;
    this.lastIndex = index;
    if (entry.kind !== 'command') return;
    const batch = decodeEnvelope(entry.data);
    this.model = beginEntry(this.model, batch);
    for (const [ordinal, request] of batch.requests.entries()) {
      const before = this.model;
      this.model = stepRequest(before, request, { ...DEFAULT_CONTEXT, index, term, ordinal }).state;
      this.#states.push(this.model.records);
      const receipt = this.model.records.get(RECEIPT_KEY);
      if (receipt === undefined || receipt.modRevision <= before.revision) continue;
      const attempt = this.attempts[Number(bytesToText(receipt.value))];
      if (attempt === undefined) continue;
      attempt.committedRevision = receipt.modRevision;
      const values = valuesOf(before.records);
      const mismatch = firstMismatch(attempt, values);
      if (mismatch !== null) this.#fail(SERIALIZABLE, attempt, `at index ${index}, ${mismatch}`);
      values.set(RECEIPT_KEY, attempt.id);
      const stored = valuesOf(this.model.records);
      const wrong = [...values.keys(), ...stored.keys()].find((key) => values.get(key) !== stored.get(key));
      if (wrong !== undefined) this.#fail(EFFECT, attempt, `at index ${index}, the key ${wrong} differs`);
    }
  }

  /** Checks all runs, including those that only read, conflicted or failed. @throws InvariantViolation */
  checkEnd(): void {
    for (const attempt of this.attempts) {
      const states = this.#states.slice(attempt.firstState);
      if (!states.some((records) => firstMismatch(attempt, valuesOf(records)) === null)) {
        this.#fail(SNAPSHOT, attempt, 'no state since the start gives these results');
      }
      const { acknowledgedRevision, committedRevision } = attempt;
      if (acknowledgedRevision !== undefined && acknowledgedRevision !== committedRevision) {
        this.#fail(DURABLE, attempt, 'it has no commit at that revision');
      }
    }
  }

  #fail(invariant: string, attempt: Attempt, detail: string): never {
    throw new InvariantViolation(invariant, null, this.#now(), `${JSON.stringify(attempt)}: ${detail}`);
  }
}

function valuesOf(records: RecordMap): Map<string, string> {
  return new Map(records.values().map(({ key, value }) => [bytesToText(key), bytesToText(value)]));
}

function sortedKeysIn(values: ReadonlyMap<string, string>, { start, end }: TextRange): string[] {
  return [...values.keys()].filter((key) => key >= start && (end === undefined || key < end)).toSorted();
}

/**
 * Repeats the steps of a run on `values`, which its writes change. Describes the first read whose result
 * differs; null if there is none.
 */
function firstMismatch({ steps }: Attempt, values: Map<string, string>): string | null {
  for (const [position, step] of steps.entries()) {
    if ('deleted' in step) {
      for (const key of sortedKeysIn(values, step.deleted)) values.delete(key);
      continue;
    }
    if ('key' in step) {
      if (step.value === undefined) values.delete(step.key);
      else values.set(step.key, step.value);
      continue;
    }
    const { after, limit, reverse, seen } = step;
    const keys = sortedKeysIn(values, step);
    const page = (reverse === true ? keys.toReversed() : keys)
      .filter((key) => after === undefined || (reverse === true ? key < after : key > after))
      .slice(0, limit);
    const expected = typeof seen === 'number' ? keys.length : page.map((key) => `${key}=${values.get(key)}`);
    if (String(expected) !== String(seen)) return `step ${position} gives ${JSON.stringify(expected)}`;
  }
  return null;
}
