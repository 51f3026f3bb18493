/**
 * Follows the committed log with the reference model, and checks the nodes' states and responses against it.
 */
import { isDeepStrictEqual } from 'node:util';

import type { KvRecord, Revision } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import type { Entry, LogIndex, MemberId } from '../../../src/raft/index.ts';
import { decodeEnvelope } from '../../../src/wire/log/envelope.ts';
import { InvariantViolation } from '../invariants/model/invariant.ts';
import { beginEntry } from '../model/clocks.ts';
import { DEFAULT_CONTEXT } from '../model/operation-model.ts';
import { step } from '../model/operations.ts';
import { bytesToText, EMPTY_STATE, type ModelState } from '../model/state.ts';
import { getQuery } from '../workload/requests/keys.ts';

export const IMPORT_TEST_KEYS: readonly string[] = Array.from({ length: 40 }, (_, number) => `k${number}`);

const STATES = 'during and after an import, every node has the state of the model';
const READS = 'no client sees a part of an import';
const SOURCE = 'a finished import has the records, leases and revision of its source';
const PAGE = { maxPageRecords: IMPORT_TEST_KEYS.length, maxPageBytes: 1 << 20 };

export class ImportInvariants {
  /** How often each situation was reached. */
  readonly counts = new Map<string, number>();
  readonly #now: () => number;
  /** The state of the model after each index of the log, and the digest of the first node that got there. */
  readonly #states: { readonly model: ModelState; readonly digest: string }[] = [
    { model: EMPTY_STATE, digest: '' },
  ];

  constructor(now: () => number) {
    this.#now = now;
  }

  get lastIndex(): LogIndex {
    return this.#states.length - 1;
  }

  get newest(): ModelState {
    return this.#states.at(-1)?.model ?? EMPTY_STATE;
  }

  /** `machine` has just applied the entry. */
  onApplied(member: MemberId, entry: Entry, machine: StateMachine): void {
    const digest = machine.digest();
    if (entry.index > this.lastIndex) this.#states.push({ model: applied(this.newest, entry), digest });
    const { model = EMPTY_STATE, digest: first } = this.#states[entry.index] ?? {};
    const result = machine.query(getQuery(...IMPORT_TEST_KEYS), PAGE);
    const records = result.type === 'get' ? result.records : [];
    const actual = [machine.revision, machine.leaseCount, machine.lastImport, digest, describe(records)];
    const expected = [model.revision, model.leases.size, model.lastImport, first, describe(recordsOf(model))];
    if (!isDeepStrictEqual(actual, expected)) {
      this.#fail(STATES, member, `after index ${entry.index}: ${show(actual)}, not ${show(expected)}`);
    }
  }

  /** Checks the response to a read of one key. */
  checkRead(member: MemberId, key: string, revision: Revision, record: KvRecord | null): void {
    const fits = ({ model }: { readonly model: ModelState }): boolean =>
      model.lastImport?.phase !== 'running' &&
      model.revision === revision &&
      model.records.get(key)?.modRevision === record?.modRevision;
    if (!this.#states.some(fits)) {
      this.#fail(READS, member, `${key} is ${describe([record])} at revision ${revision}`);
    }
  }

  checkFinished(source: ModelState): void {
    const finished =
      this.#states.find(({ model }) => model.lastImport?.phase === 'finished')?.model ?? EMPTY_STATE;
    const [actual, expected] = [finished, source].map((state) =>
      show([
        state.lastImport?.revision ?? state.revision,
        state.leases.values().map(({ id, ttlMs }) => [id, ttlMs]),
        describe(recordsOf(state)),
      ]),
    );
    if (actual !== expected) this.#fail(SOURCE, null, `${actual}, not ${expected}`);
  }

  count(situation: string): void {
    this.counts.set(situation, (this.counts.get(situation) ?? 0) + 1);
  }

  #fail(invariant: string, member: MemberId | null, detail: string): never {
    throw new InvariantViolation(invariant, member, this.#now(), detail);
  }
}

function applied(before: ModelState, entry: Entry): ModelState {
  if (entry.kind !== 'command') return before;
  const batch = decodeEnvelope(entry.data);
  const context = { ...DEFAULT_CONTEXT, index: entry.index, term: entry.term };
  let state = beginEntry(before, batch);
  for (const { operation } of batch.requests) ({ state } = step(state, operation, context));
  return state;
}

function recordsOf({ records }: ModelState): readonly (KvRecord | null)[] {
  return IMPORT_TEST_KEYS.map((key) => records.get(key) ?? null);
}

function describe(records: readonly (KvRecord | null)[]): string {
  const present = records.filter((record) => record !== null);
  return show(
    present.map((r) => [
      bytesToText(r.key),
      bytesToText(r.value),
      r.createRevision,
      r.modRevision,
      r.version,
      r.lease,
    ]),
  );
}

function show(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) => (typeof part === 'bigint' ? String(part) : part));
}
