/**
 * Runs the reference model (test/simulator/model) beside a state machine under test. It adds no behavior: it
 * keeps the current state, and computes from scratch the events and the digest that the state machine must
 * have.
 */
import type {
  Bytes,
  KeyRange,
  KvRecord,
  Operation,
  OperationResponse,
  Revision,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedBatch, CommittedRequest } from '../../../src/kv/contract/request.ts';
import { CanonicalEncoder } from '../../../src/kv/digest/canonical-encoder.ts';
import { SetDigest } from '../../../src/kv/digest/set-digest.ts';
import {
  FenceHasher,
  hashClocks,
  hashPrincipal,
  hashScalars,
  LeaseHasher,
  RecordHasher,
  SessionHasher,
} from '../../../src/kv/digest/state-hash.ts';
import { withClientDeadlines } from '../../simulator/model/clocks.ts';
import type { ModelSessionLimits } from '../../simulator/model/operation-model.ts';
import { DEFAULT_CONTEXT } from '../../simulator/model/operation-model.ts';
import { stepEntry } from '../../simulator/model/requests.ts';
import { type BackupAge, restoreBackup } from '../../simulator/model/restore.ts';
import type { KeyChange, ModelState } from '../../simulator/model/state.ts';
import {
  EMPTY_STATE,
  findRecord,
  NO_CLOCKS,
  recordsAt,
  recordsInRange,
  textToBytes,
} from '../../simulator/model/state.ts';
import { request } from '../../unit/kv/store.ts';

export class Reference {
  state: ModelState = EMPTY_STATE;
  readonly #limits: ModelSessionLimits;
  #index = 0;
  #firstRevision = 1;

  constructor(limits = DEFAULT_CONTEXT.limits) {
    this.#limits = limits;
  }

  /** Applies a log entry with requests of a node, which have no session. */
  apply(clusterTimeMs: number, operations: readonly Operation[]): OperationResponse[] {
    return this.applyRequests(
      clusterTimeMs,
      operations.map((operation) => request(operation)),
      0,
    );
  }

  applyRequests(
    clusterTimeMs: number,
    requests: readonly CommittedRequest[],
    term: number,
  ): OperationResponse[] {
    return this.applyBatch({ rules: '0.4', clusterTimeMs, requests }, term);
  }

  applyBatch(batch: CommittedBatch, term = 0): OperationResponse[] {
    this.#index += 1;
    const { state, responses } = stepEntry(this.state, { index: this.#index, term }, batch, this.#limits);
    this.state = state;
    return responses;
  }

  /** Continues as a restored cluster whose ID is 0. */
  restore(revision: Revision, age: BackupAge): void {
    this.state = restoreBackup(this.state, revision, age);
    this.#firstRevision = revision;
  }

  get(key: Bytes, revision = this.state.revision): KvRecord | null {
    return withClientDeadlines(this.state.clocks, findRecord(recordsAt(this.state, revision), key));
  }

  within(range: KeyRange, revision = this.state.revision): KvRecord[] {
    return withClientDeadlines(this.state.clocks, recordsInRange(recordsAt(this.state, revision), range));
  }

  /** Returns all changes from this revision on, the oldest first. */
  changesFrom(revision: Revision): readonly KeyChange[] {
    const changes: KeyChange[] = [];
    for (
      let change = this.state.lastChange;
      change !== null && change.revision >= revision;
      change = change.earlier
    ) {
      changes.push(change);
    }
    return changes.toReversed();
  }

  digest(): string {
    const { revision, clusterTimeMs, compactRevision, records, leases, fences } = this.state;
    const digest = new SetDigest();
    const node = hashPrincipal('node');
    for (const record of records.values()) digest.add(new RecordHasher().hash(record));
    this.#addChanges(digest);
    for (const lease of leases.values()) {
      digest.add(new LeaseHasher().hash({ ...lease, isInherited: false, isShared: false }, node));
    }
    for (const [prefix, waitQueue] of fences) {
      digest.add(new FenceHasher().hash(textToBytes(prefix), textToBytes(waitQueue), node));
    }
    this.#addSessions(digest);
    this.#addClocks(digest);
    digest.add(
      hashScalars(revision, clusterTimeMs, compactRevision, { revision: this.#firstRevision, idOffset: 0n }),
    );
    return digest.toHex();
  }

  #addClocks(digest: SetDigest): void {
    const { clocks } = this.state;
    if (clocks === NO_CLOCKS) return;
    const timeOfDayMs = clocks.timeOfDayMs ?? 0;
    const latestTimeOfDayMs = clocks.latestTimeOfDayMs ?? 0;
    digest.add(hashClocks({ type: 'clocks', ...clocks, timeOfDayMs, latestTimeOfDayMs }));
  }

  #addChanges(digest: SetDigest): void {
    let ordinal = 0;
    for (const { revision, before, after, earlier } of this.changesFrom(this.state.compactRevision + 1)) {
      ordinal = earlier?.revision === revision ? ordinal + 1 : 0;
      const record = after ?? before;
      if (record === null) throw new Error('a change has neither a record before nor after it');
      const hasher = new RecordHasher();
      const { a, b, c, d } = hasher.hash(record);
      digest.addWeighted(
        after === null ? hasher.hashRemoval({ a, b, c, d }, revision) : { a, b, c, d },
        ordinal,
      );
    }
  }

  #addSessions(digest: SetDigest): void {
    const hasher = new SessionHasher();
    for (const session of this.state.sessions.values()) {
      digest.add(hasher.hash({ ...session, owner: { hash: hashPrincipal(session.principal) } }));
      for (const { sequence, response } of session.responses) {
        digest.add(hasher.hashResponse(session.id, sequence, encoded(response)));
      }
    }
  }
}

function encoded(response: OperationResponse | null): CanonicalEncoder {
  const bytes = new CanonicalEncoder();
  bytes.write(response);
  return bytes;
}
