/**
 * A simple model of the state machine: an array of records, with linear searches and keys as hex. It shares no code
 * with the state machine except the types, and the hash of one record for computing the digest from scratch.
 */
import type {
  Bytes,
  DeleteOperation,
  Failure,
  LeaseOperation,
  IncrementOperation,
  CompactOperation,
  KeyRange,
  KvRecord,
  DataOperation,
  PutOperation,
  QueryResult,
  Read,
  Reply,
  Revision,
  ScanQuery,
  StepFailure,
  StepResult,
  TxnOperation,
  TxnReply,
  TxnStep,
  WriteOperation,
} from '../../../src/kv/contract/operation.ts';
import { SetDigest } from '../../../src/kv/digest/set-digest.ts';
import { hashCaller, hashScalars, LeaseHasher, RecordHasher } from '../../../src/kv/digest/state-hash.ts';
import { asInt64, compare, holds, inRange, isOfStep, plan, type Plan } from './model-judgement.ts';
import { pageOf, type Page } from './model-page.ts';
import { ModelFences, withNumber } from './model-fences.ts';
import { ModelLeases } from './model-leases.ts';
import type { PageLimits } from '../../../src/kv/contract/request.ts';

export interface Event {
  readonly revision: Revision;
  /** The event's position among the events of the revision. */
  readonly ordinal: number;
  /** The new record; null for a deletion. */
  readonly put: KvRecord | null;
  readonly removed: KvRecord;
}

const EVERYTHING: KeyRange = { start: new Uint8Array(0), end: new Uint8Array(0) };

interface TxnStart {
  readonly revision: Revision;
  readonly events: number;
  readonly puts: Bytes[];
}

interface StepFailed {
  readonly type: 'failed';
  readonly at: string;
  readonly cause: StepFailure;
}

export class Model {
  revision = 1;
  clusterTimeMs = 0;
  floor = 0;
  records: readonly KvRecord[] = [];
  /** The records at each revision since the beginning. */
  readonly states = new Map<Revision, readonly KvRecord[]>([[1, []]]);
  readonly leases = new ModelLeases();
  /** The position of the current request in the log, from which new ids are generated. */
  place = 0n;
  readonly #fences = new ModelFences();
  readonly #events: Event[] = [];
  #within: TxnStart | null = null;

  apply(clusterTimeMs: number, operations: readonly DataOperation[], term = 0): Reply[] {
    if (clusterTimeMs > this.clusterTimeMs) this.clusterTimeMs = clusterTimeMs;
    return operations.map((operation) => {
      const reply = this.#perform(operation, term);
      this.states.set(this.revision, this.records);
      return reply;
    });
  }

  #perform(operation: DataOperation, term = 0): Reply {
    switch (operation.type) {
      case 'put':
      case 'delete':
      case 'increment':
        return this.#write(withNumber(operation, this.#revisionOfChange()));
      case 'compact':
        return this.#compact(operation);
      case 'txn':
        return this.#txn(operation);
      case 'fenceSet':
      case 'fenceRemove':
        return this.#fences.apply(operation, this.revision);
      case 'leaseGrant':
      case 'leaseRenew':
      case 'leaseRevoke':
      case 'leaseExpire':
        return this.#lease(operation, term);
    }
  }

  #write(operation: WriteOperation): Reply {
    const barrier = this.#fences.barrier(operation, this.records);
    if (barrier !== null) return this.#fail({ code: 'FENCED', ...barrier });
    if (operation.type === 'put') return this.#put(operation);
    return operation.type === 'delete' ? this.#delete(operation) : this.#increment(operation);
  }

  #lease(operation: LeaseOperation, term: number): Reply {
    const { revision, clusterTimeMs, leases } = this;
    switch (operation.type) {
      case 'leaseGrant': {
        const { ttlMs } = operation;
        const lease = operation.id === 0n ? this.place : operation.id;
        if (!leases.grant(lease, ttlMs, clusterTimeMs)) return this.#fail({ code: 'LEASE_EXISTS', lease });
        return { type: 'leaseGrant', revision, lease, ttlMs };
      }
      case 'leaseRenew':
        return { type: 'leaseRenew', revision, ttlsMs: leases.renew(operation.ids, clusterTimeMs) };
      case 'leaseRevoke': {
        const { id } = operation;
        if (!leases.has(id)) return this.#fail({ code: 'LEASE_NOT_FOUND', lease: id });
        const deleted = this.#endLease(id);
        return { type: 'leaseRevoke', revision: this.revision, deleted };
      }
      case 'leaseExpire': {
        const expired = term === operation.term ? leases.due(operation.ids, clusterTimeMs) : [];
        let deleted = 0;
        for (const id of expired) deleted += this.#endLease(id);
        return { type: 'leaseExpire', revision: this.revision, expired, deleted };
      }
    }
  }

  #endLease(id: bigint): number {
    const found = this.within(EVERYTHING).filter((record) => record.lease === id);
    this.#removeAll(found);
    this.leases.end(id);
    // Each lease ends at a separate revision, so each of these states can be read.
    this.states.set(this.revision, this.records);
    return found.length;
  }

  /** Runs the transaction on a copy, which replaces the state if all steps succeed. */
  #txn(txn: TxnOperation): Reply {
    const start: TxnStart = { revision: this.revision, events: this.#events.length, puts: [] };
    const { records } = this;
    this.#within = start;
    const done = this.#run(
      plan((range) => this.within(range), txn),
      '',
    );
    this.#within = null;
    if (done.type === 'txn') return done;
    this.records = records;
    this.revision = start.revision;
    this.#events.length = start.events;
    return this.#fail({ code: 'TXN_FAILED', at: done.at, cause: done.cause });
  }

  #run(chosen: Plan, place: string): TxnReply | StepFailed {
    const results: StepResult[] = [];
    const { succeeded } = chosen;
    for (const [i, step] of chosen.steps.entries()) {
      const at = `${place}${succeeded ? 'do' : 'otherwise'}[${i}]`;
      const result = 'succeeded' in step ? this.#run(step, `${at}.`) : this.#step(step);
      if (result.type === 'failed') return 'succeeded' in step ? result : { ...result, at };
      results.push(result);
    }
    return { type: 'txn', revision: this.revision, succeeded, results };
  }

  #step(step: Exclude<TxnStep, TxnOperation>): StepResult | StepFailed {
    if (step.type === 'get' || step.type === 'scan' || step.type === 'past') return this.#read(step);
    if (this.#writesAgain(withNumber(step, this.#revisionOfChange())))
      return { type: 'failed', at: '', cause: { code: 'DUPLICATE_KEY' } };
    const reply = this.#perform(step);
    if (reply.type === 'put' || reply.type === 'delete' || reply.type === 'increment') return reply;
    if (reply.type !== 'failure' || !isOfStep(reply.failure)) throw new Error('no write');
    return { type: 'failed', at: '', cause: reply.failure };
  }

  #writesAgain(step: WriteOperation): boolean {
    const { events = 0, puts = [] } = this.#within ?? {};
    if (step.type === 'delete') return puts.some((key) => inRange(key, step.target));
    const changed = this.#events.slice(events).map(({ removed }) => removed.key);
    if ([...puts, ...changed].some((key) => compare(key, step.key) === 0)) return true;
    puts.push(step.key);
    return false;
  }

  #read(read: Read): StepResult | StepFailed {
    if (read.type === 'get') return { type: 'get', records: read.keys.map((key) => this.get(key)) };
    if (read.type === 'scan') {
      if (read.countOnly) {
        return { type: 'scan', records: [], count: this.within(read.range).length, more: false };
      }
      const { records, more } = this.page(read, { pageRecordsMax: 1_000, pageBytesMax: 1 << 20 });
      return { type: 'scan', records, count: records.length, more };
    }
    const revision = read.revision === 0 ? this.revision : read.revision;
    const cause = this.#unreadable(revision);
    if (cause !== null) return { type: 'failed', at: '', cause };
    // Changes of a transaction in progress are only in the present state.
    const then = revision === this.revision ? this : this.at(revision);
    const result = then.#read(read.read);
    if (result.type !== 'get') throw new Error('the model reads only points of the past');
    return { type: 'past', result, resume: null };
  }

  #unreadable(revision: Revision): StepFailure | null {
    if (revision > this.revision) return { code: 'FUTURE_REVISION', revision: this.revision };
    return revision < Math.min(this.floor, this.revision) ? { code: 'COMPACTED', floor: this.floor } : null;
  }

  /** Returns the answer of a read-only transaction that does not go through the log. */
  ask(txn: TxnOperation): QueryResult {
    const reply = this.#txn(txn);
    if (reply.type === 'txn') return reply;
    if (reply.type !== 'failure') throw new Error('not the answer to a transaction');
    return { type: 'failure', failure: reply.failure };
  }

  #compact({ revision }: CompactOperation): Reply {
    if (revision > this.revision + 1) return this.#fail({ code: 'FUTURE_REVISION', revision: this.revision });
    if (revision <= this.floor) return this.#fail({ code: 'COMPACTED', floor: this.floor });
    this.floor = revision;
    return { type: 'compact', revision: this.revision, floor: revision };
  }

  /** Returns the model at an earlier revision. Only reads are meaningful there. */
  at(revision: Revision): Model {
    const past = new Model();
    past.records = this.states.get(revision) ?? [];
    return past;
  }

  get(key: Bytes): KvRecord | null {
    return this.records.find((record) => compare(record.key, key) === 0) ?? null;
  }

  within(range: KeyRange): KvRecord[] {
    return this.records
      .filter((record) => inRange(record.key, range))
      .toSorted((left, right) => compare(left.key, right.key));
  }

  page(query: ScanQuery, limits: PageLimits): Page {
    return pageOf(this.within(query.range), query, limits);
  }

  digest(): string {
    return this.digestSet().print();
  }

  digestSet(): SetDigest {
    const digest = new SetDigest();
    for (const record of this.records) digest.add(new RecordHasher().hash(record));
    for (const { revision, ordinal, put, removed } of this.#events) {
      if (revision <= this.floor) continue;
      const hasher = new RecordHasher();
      const { a, b, c, d } = hasher.hash(put ?? removed);
      const hash = put === null ? hasher.hashRemoval({ a, b, c, d }, revision) : { a, b, c, d };
      digest.addWeighted(hash, ordinal);
    }
    for (const { id, ttlMs, deadlineMs } of this.leases.all)
      digest.add(new LeaseHasher().hash({ id, ttlMs, deadlineMs, isInherited: false }, hashCaller('node')));
    this.#fences.digestInto(digest);
    digest.add(hashScalars(this.revision, this.clusterTimeMs, this.floor, { revision: 1, idOffset: 0n }));
    return digest;
  }

  #put({ key, value: written, conditions, returnPrevious, lease: wanted = 0n }: PutOperation): Reply {
    const current = this.get(key);
    if (!conditions.every((each) => holds(each, current))) return this.#fail({ code: 'CONFLICT', current });
    const lease = wanted === 'keep' ? (current?.lease ?? 0n) : wanted;
    if (lease !== 0n && !this.leases.has(lease)) return this.#fail({ code: 'LEASE_NOT_FOUND', lease });
    const value = written === 'keep' ? current?.value : written;
    if (value === undefined) return this.#fail({ code: 'CONFLICT', current });
    this.#store(key, value, lease);
    return { type: 'put', revision: this.revision, previous: returnPrevious ? current : null };
  }

  #delete({ target, conditions, returnPrevious }: DeleteOperation): Reply {
    const found = this.within(target);
    const current = target.end === null ? (found[0] ?? null) : null;
    const refused =
      conditions.length > 0 && (target.end !== null || !conditions.every((each) => holds(each, current)));
    if (refused) return this.#fail({ code: 'CONFLICT', current });
    this.#removeAll(found);
    const previous = returnPrevious ? found : [];
    return { type: 'delete', revision: this.revision, deleted: found.length, previous };
  }

  #removeAll(found: readonly KvRecord[]): void {
    this.records = this.records.filter((record) => !found.includes(record));
    if (found.length > 0) this.#nextRevision();
    for (const removed of found) this.#events.push({ ...this.#nextEvent(), put: null, removed });
  }

  #increment({ key, by }: IncrementOperation): Reply {
    const current = this.get(key);
    const text = current === null ? '0' : Buffer.from(current.value).toString('latin1');
    const before = asInt64(text);
    if (before === null) return this.#fail({ code: 'NOT_A_COUNTER' });
    const value = before + by;
    if (BigInt.asIntN(64, value) !== value) return this.#fail({ code: 'COUNTER_OVERFLOW', value: before });
    if (current === null || value !== before) {
      this.#store(key, new Uint8Array(Buffer.from(String(value))), current?.lease ?? 0n);
    }
    return { type: 'increment', revision: this.revision, value };
  }

  #store(key: Bytes, value: Bytes, lease: bigint): void {
    this.#nextRevision();
    const before = this.get(key);
    const createRevision = before?.createRevision ?? this.revision;
    const version = 1 + (before?.version ?? 0);
    const record = { key, value, createRevision, modRevision: this.revision, version, lease };
    this.records = [...this.records.filter((each) => each !== before), record];
    this.#events.push({ ...this.#nextEvent(), put: record, removed: record });
  }

  /** Returns all events from this revision on. */
  eventsFrom(from: Revision): readonly Event[] {
    return this.#events.filter(({ revision }) => revision >= from);
  }

  /** Returns the number of events of a revision. */
  eventsOf(revision: Revision): number {
    return this.#events.filter((event) => event.revision === revision).length;
  }

  #nextEvent(): { readonly revision: Revision; readonly ordinal: number } {
    const { revision } = this;
    return { revision, ordinal: this.eventsOf(revision) };
  }

  /** All changes of a transaction have the same revision. */
  #nextRevision(): void {
    this.revision = this.#revisionOfChange();
  }

  #revisionOfChange(): Revision {
    return (this.#within?.revision ?? this.revision) + 1;
  }

  #fail(failure: Failure): Reply {
    return { type: 'failure', revision: this.revision, failure };
  }
}
