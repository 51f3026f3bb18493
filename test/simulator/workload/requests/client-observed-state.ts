/**
 * Tracks what a client has learnt from responses. The client uses this to generate conditions that are likely
 * to hold, and to pick revisions near the oldest and the newest readable revision.
 */
import type {
  Failure,
  KvRecord,
  OperationResponse,
  QueryResult,
  Revision,
} from '../../../../src/kv/contract/operation-and-query-types.ts';

export interface KnownState {
  /** The last known record of each key. */
  readonly records: ReadonlyMap<string, KvRecord>;
  /** The revision of the newest response. */
  readonly revision: Revision;
  /** The oldest readable revision, as far as the client knows from responses. */
  readonly compactRevision: Revision;
}

export class ClientObservedState implements KnownState {
  readonly #records = new Map<string, KvRecord>();
  #revision: Revision = 0;
  #compactRevision: Revision = 0;

  get records(): ReadonlyMap<string, KvRecord> {
    return this.#records;
  }

  get revision(): Revision {
    return this.#revision;
  }

  get compactRevision(): Revision {
    return this.#compactRevision;
  }

  learnFromWrite(response: OperationResponse): void {
    this.#revision = Math.max(this.#revision, response.revision);
    if (response.type === 'compact') this.#raiseCompactRevision(response.compactRevision);
    if (response.type === 'failure') this.#learnFromFailure(response.failure);
  }

  learnFromRead(revision: Revision, result: QueryResult): void {
    this.#revision = Math.max(this.#revision, revision);
    if (result.type === 'failure') this.#learnFromFailure(result.failure);
    if (result.type !== 'get') return;
    for (const record of result.records) {
      if (record !== null) this.#records.set(Buffer.from(record.key).toString(), record);
    }
  }

  #learnFromFailure(failure: Failure): void {
    if (failure.code === 'COMPACTED') this.#raiseCompactRevision(failure.compactRevision);
    if (failure.code === 'TXN_FAILED') this.#learnFromFailure(failure.cause);
  }

  #raiseCompactRevision(compactRevision: Revision): void {
    this.#compactRevision = Math.max(this.#compactRevision, compactRevision);
  }
}
