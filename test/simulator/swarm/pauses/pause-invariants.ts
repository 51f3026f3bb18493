/**
 * Compares the outcomes that paused clients report with the committed log. Each put has its ID as its value,
 * and the reference model tells which requests of the log were executed.
 */
import { invariant } from '../../../../src/base/assert.ts';
import type { Entry } from '../../../../src/raft/index.ts';
import type { QuorateError } from '../../../../src/wire/errors.ts';
import { decodeEnvelope } from '../../../../src/wire/log/envelope.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import { DEFAULT_CONTEXT } from '../../model/operation-model.ts';
import { stepRequest } from '../../model/requests.ts';
import { advanceTime, bytesToText, EMPTY_STATE } from '../../model/state.ts';

// Guarantees: SESSION-2
const AT_MOST_ONCE = 'a write of a paused client is applied at most once';
// Guarantees: WRITE-2
const TRUE_OUTCOME = 'a paused client reports the true outcome of a write';
// Guarantees: WRITE-5
const CALL_ORDER = 'writes to one key keep their order through a pause';
const SUCCEEDS = 'a write after a pause succeeds on a healthy cluster';

export interface Write {
  /** The position in the order of the calls. */
  readonly id: number;
  readonly key: string;
  /** The outcome that the SDK has reported. */
  outcome: 'pending' | QuorateError['outcome'];
  /** The revision at which the write was applied. Null until then. */
  revision: number | null;
}

export class PauseInvariants {
  lastIndex = 0;
  readonly writes: Write[] = [];
  #model = EMPTY_STATE;
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  onCalled(key: string): Write {
    const write: Write = { id: this.writes.length, key, outcome: 'pending', revision: null };
    this.writes.push(write);
    return write;
  }

  onSucceeded(write: Write, revision: number): void {
    write.outcome = 'applied';
    if (revision !== write.revision) this.#fail(TRUE_OUTCOME, write, `returned revision ${revision}`);
  }

  /** `mayFail` is true if a pause or an outage has overlapped the call. */
  onFailed(write: Write, { code, outcome, message }: QuorateError, mayFail: boolean): void {
    write.outcome = outcome;
    const detail = `failed with ${code} (${outcome}): ${message}`;
    const actual = write.revision === null ? 'not-applied' : 'applied';
    if (outcome !== 'unknown' && outcome !== actual) this.#fail(TRUE_OUTCOME, write, detail);
    if (!mayFail) this.#fail(SUCCEEDS, write, detail);
  }

  onApplied(entry: Entry): void {
    const { index, term } = entry;
    if (index <= this.lastIndex) return;
    this.lastIndex = index;
    if (entry.kind !== 'command') return;
    const { clusterTimeMs, requests } = decodeEnvelope(entry.data);
    for (const [ordinal, request] of requests.entries()) {
      const before = advanceTime(this.#model, clusterTimeMs);
      this.#model = stepRequest(before, request, { ...DEFAULT_CONTEXT, index, term, ordinal }).state;
      if (request.operation.type !== 'put' || this.#model.revision === before.revision) continue;
      const { value } = request.operation;
      const write = value === 'keep' ? undefined : this.writes[Number(bytesToText(value))];
      invariant(write !== undefined, 'every put must have been recorded');
      this.#onExecuted(write, this.#model.revision);
    }
  }

  #onExecuted(write: Write, revision: number): void {
    if (write.revision !== null) this.#fail(AT_MOST_ONCE, write, `was applied again at revision ${revision}`);
    write.revision = revision;
    if (write.outcome === 'not-applied') this.#fail(TRUE_OUTCOME, write, 'was reported as not applied');
    // A write that has failed with an unknown outcome may take effect at any later time (WRITE-3).
    if (write.outcome === 'unknown') return;
    const later = this.writes
      .slice(write.id + 1)
      .find((each) => each.key === write.key && each.revision !== null);
    if (later !== undefined) this.#fail(CALL_ORDER, write, `was applied after write ${later.id}`);
  }

  #fail(name: string, { id, key, revision }: Write, detail: string): never {
    const state = revision === null ? 'not applied' : `applied at revision ${revision}`;
    throw new InvariantViolation(name, null, this.#now(), `write ${id} to ${key} (${state}) ${detail}`);
  }
}
