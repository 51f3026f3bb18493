/**
 * Compares the calls of SDK clients, and the outcomes that they report, with the committed log. Each
 * operation is unique, which identifies its call. A replay of the log tells which requests were executed.
 */
import { invariant } from '../../../../src/base/assert.ts';
import type { Operation, OperationResponse } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedRequest } from '../../../../src/kv/contract/request.ts';
import { createStateMachine } from '../../../../src/kv/state-machine.ts';
import type { Entry } from '../../../../src/raft/index.ts';
import type { QuorateError } from '../../../../src/wire/errors.ts';
import { decodeEnvelope } from '../../../../src/wire/log/envelope.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import { applyEmptyEntriesBefore, isRejectedBySession } from '../../invariants/service/replicas.ts';

// Guarantees: SESSION-2
const AT_MOST_ONCE = 'a write is applied at most once';
// Guarantees: WRITE-2
const TRUE_OUTCOME = 'a client reports the true outcome of a write';
// Guarantees: WRITE-5
const CALL_ORDER = 'writes that share a key take effect in call order';
// Guarantees: WRITE-5
const FAILURE_IS_FINAL = 'a failed write never takes effect after a later one';
const SUCCEEDS = 'a write succeeds on a healthy cluster';

export interface Write {
  /** The position in the order of the calls. */
  readonly id: number;
  readonly client: string;
  /**
   * The keys and leases that the operation names. A range stands for all keys of the run that it contains.
   */
  readonly names: readonly string[];
  /** Null while the call is pending. `nextId` is the ID of the first write that was called afterward. */
  settled: { readonly outcome: QuorateError['outcome']; readonly nextId: number } | null;
  /** Null until the state machine has executed the operation. */
  executed: {
    readonly session: bigint;
    readonly sequence: number;
    readonly response: OperationResponse;
  } | null;
}

export class OrderInvariants {
  lastIndex = 0;
  readonly writes: Write[] = [];
  readonly #byOperation = new Map<string, Write>();
  readonly #machine = createStateMachine();
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  onCalled(client: string, operation: Operation, names: readonly string[]): Write {
    const write: Write = { id: this.writes.length, client, names, settled: null, executed: null };
    const text = textOf(operation);
    invariant(!this.#byOperation.has(text), 'each operation must be unique');
    this.#byOperation.set(text, write);
    this.writes.push(write);
    return write;
  }

  onSucceeded(write: Write, revision: number): void {
    this.#settle(write, 'applied');
    if (revision !== write.executed?.response.revision) {
      this.#fail(TRUE_OUTCOME, write, `returned revision ${revision}`);
    }
  }

  /** `mayFail` is false if nothing that the run has done explains a failure. */
  onFailed(write: Write, { code, outcome, message }: QuorateError, mayFail: boolean): void {
    const detail = `failed with ${code} (${outcome}): ${message}`;
    this.#settle(write, outcome);
    const actual = isApplied(write) ? 'applied' : 'not-applied';
    if (outcome !== 'unknown' && outcome !== actual) this.#fail(TRUE_OUTCOME, write, detail);
    if (!mayFail) this.#fail(SUCCEEDS, write, detail);
  }

  /** Checks what `resolve` has reported for a write that failed with an unknown outcome. */
  onResolved(write: Write, outcome: 'applied' | 'not-applied'): void {
    invariant(write.settled !== null, 'only a failed write can be resolved');
    write.settled = { ...write.settled, outcome };
    if (isApplied(write) !== (outcome === 'applied')) {
      this.#fail(TRUE_OUTCOME, write, `resolved as ${outcome}`);
    }
  }

  #settle(write: Write, outcome: QuorateError['outcome']): void {
    write.settled = { outcome, nextId: this.writes.length };
  }

  onApplied(entry: Entry): void {
    const { index } = entry;
    if (index <= this.lastIndex) return;
    this.lastIndex = index;
    if (entry.kind !== 'command') return;
    const batch = decodeEnvelope(entry.data);
    applyEmptyEntriesBefore(this.#machine, index);
    const responses = this.#machine.applyBatch(entry, batch);
    for (const [ordinal, request] of batch.requests.entries()) {
      const write = this.#byOperation.get(textOf(request.operation));
      const response = responses[ordinal];
      if (write === undefined || response === undefined || isRejectedBySession(response)) continue;
      this.#onExecuted(write, request, response);
    }
  }

  #onExecuted(write: Write, { session, sequence }: CommittedRequest, response: OperationResponse): void {
    const { executed, settled } = write;
    if (executed !== null) {
      const isStoredResponse =
        session !== 0n &&
        session === executed.session &&
        sequence === executed.sequence &&
        response.revision === executed.response.revision;
      if (isStoredResponse) return;
      this.#fail(AT_MOST_ONCE, write, `was applied again at revision ${response.revision}`);
    }
    write.executed = { session, sequence, response };
    if (settled?.outcome === 'not-applied' && isApplied(write)) {
      this.#fail(TRUE_OUTCOME, write, 'was reported as not applied');
    }
    for (const later of this.writes.slice(write.id + 1)) {
      if (later.client !== write.client || later.executed === null) continue;
      const sharesName = later.names.some((name) => write.names.includes(name));
      const detail = `was applied after write ${later.id}`;
      if (settled === null) {
        if (sharesName) this.#fail(CALL_ORDER, write, detail);
      } else if (session !== 0n && session === later.executed.session) {
        if (sharesName || later.id >= settled.nextId) this.#fail(FAILURE_IS_FINAL, write, detail);
      }
    }
  }

  #fail(name: string, { id, client, names, executed }: Write, detail: string): never {
    const state = executed === null ? 'not executed' : `executed at revision ${executed.response.revision}`;
    const subject = `write ${id} of ${client} to ${names.join(', ')} (${state})`;
    throw new InvariantViolation(name, null, this.#now(), `${subject} ${detail}`);
  }
}

function isApplied({ executed }: Write): boolean {
  return executed !== null && executed.response.type !== 'failure';
}

function textOf(operation: Operation): string {
  return Buffer.from(encodeOperation(operation)).toString('latin1');
}
