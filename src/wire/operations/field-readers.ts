/** Decodes and validates the fields of an operation, by their types. field-writers.ts describes the bytes. */

import { MAX_TTL_MS } from '../../ops/expiry.ts';
import { type FieldTypes, OPS, type Operation, type OpName } from '../../ops/index.ts';
import { isQueuePrefix, MAX_DELAY_MS, QUEUE_SUFFIX_BYTES } from '../../ops/queue-records.ts';
import type { Bytes, Condition } from '../../ops/records.ts';
import { JOB_OUTCOMES, MAX_NOTE_BYTES, type OptionalFieldType } from '../../ops/spec.ts';
import type { ByteReader } from '../bytes/byte-reader.ts';
import { limitedPartOfBound } from '../keys/ranges.ts';
import {
  checkKeyLength,
  checkValueSize,
  type DecodeFailure,
  type DecodeOutcome,
  decodeFailure,
  type OperationLimits,
} from './decode-result.ts';
import {
  FLAG_FENCE,
  FLAG_KEEP_LEASE,
  FLAG_KEEP_VALUE,
  FLAG_LEASE,
  FLAG_PREVIOUS,
  FLAG_RANGE,
  FLAG_SEQUENTIAL,
  FLAG_SHARED,
  FLAG_TTL,
} from './header-layout.ts';
import { toLatin1 } from './txn-check.ts';

export const INVALID_FLAGS = 'invalid flags or conditions for this kind of operation';

/**
 * Number of bytes that the state machine appends to the key of a put with the `sequential` flag: a 16-digit
 * revision.
 */
const SEQUENTIAL_SUFFIX_BYTES = 16;
const MIN_TTL_MS = 100;

/** An operation whose header has been read. */
interface OperationInput {
  readonly reader: ByteReader;
  readonly limits: OperationLimits;
  readonly flags: number;
  readonly conditions: readonly Condition[];
}

/**
 * Reads the fields of one operation. It continues after a failure, so that the caller can tell if bytes are
 * missing.
 */
class OperationFieldReader {
  readonly input: OperationInput;
  /** The first reason to reject the operation. */
  failure: DecodeFailure | null = null;
  /** The flags that no field has claimed yet. */
  unclaimedFlags: number;

  constructor(input: OperationInput) {
    this.input = input;
    this.unclaimedFlags = input.flags;
  }

  /** Claims a flag for the current field, and returns whether it is set. */
  flag(flag: number): boolean {
    this.unclaimedFlags &= ~flag;
    return (this.input.flags & flag) !== 0;
  }

  require(isValid: boolean, message: string): void {
    if (!isValid) this.failure ??= decodeFailure('INVALID_ARGUMENT', message);
  }

  /** `appendedBytes` is what the state machine will append to the key. */
  key(appendedBytes = 0): Bytes {
    const key = this.input.reader.key();
    this.failure ??= checkKeyLength(key, this.input.limits, false, appendedBytes);
    return key;
  }

  /** Reads the start or end of a range, which may be empty. */
  bound(): Bytes {
    const key = this.input.reader.key();
    this.failure ??= checkKeyLength(limitedPartOfBound(key), this.input.limits, true);
    return key;
  }

  value(): Bytes {
    const value = this.input.reader.bytes32();
    this.failure ??= checkValueSize(value, this.input.limits);
    return value;
  }

  note(name: string): Bytes {
    const note = this.input.reader.key();
    if (note.length > MAX_NOTE_BYTES) this.require(false, `${name} exceeds ${MAX_NOTE_BYTES} bytes`);
    return note;
  }

  delayMs(name: string): number {
    const ms = this.count(name);
    if (ms > MAX_DELAY_MS) this.require(false, `${name} must be at most 2^39`);
    return ms;
  }

  /** Reads a byte, which is a position in `choices`. */
  choice<T>(name: string, choices: readonly [T, ...T[]]): T {
    const chosen = choices[this.input.reader.byte()];
    if (chosen === undefined) this.require(false, `${name} has an unknown value`);
    return chosen ?? choices[0];
  }

  count(name: string): number {
    const count = this.input.reader.uint53();
    if (count < 0) this.require(false, `the ${name} must be less than 2^53`);
    return count;
  }
}

/** A transaction has a decoder of its own, which limits its size while it reads (txn-codec.ts). */
type NonTxnName = Exclude<OpName, 'txn'>;
type NonTxnFieldType = Exclude<keyof FieldTypes, 'compares' | 'steps'>;
type FieldReader<T> = (from: OperationFieldReader, input: OperationInput, name: string, type: OpName) => T;

const ttlMs: FieldReader<number> = (from, { reader }) => {
  const ms = reader.uint53();
  if (ms < MIN_TTL_MS || ms > MAX_TTL_MS) from.require(false, `TTL must be from ${MIN_TTL_MS} ms to 2^40 ms`);
  return ms;
};

function checkKeyTtl(from: OperationFieldReader, ms: number): number {
  from.require(ms >= 1 && ms <= MAX_TTL_MS, 'key TTL must be from 1 ms to 2^40 ms');
  return ms;
}

/** Stops at the end of the input, so a forged length cannot cause a long loop. */
function listReader<T>(readItem: FieldReader<T>): FieldReader<readonly T[]> {
  return (from, input, name, type) => {
    const list: T[] = [];
    const length = input.reader.uint16();
    while (list.length < length && !input.reader.isTruncated) list.push(readItem(from, input, name, type));
    return list;
  };
}

const ids = listReader((_, { reader }) => reader.int64());

const READERS: {
  readonly [T in NonTxnFieldType]: FieldReader<
    FieldTypes[T] | (T extends OptionalFieldType ? undefined : never)
  >;
} = {
  key: (from, { flags }) => from.key((flags & FLAG_SEQUENTIAL) === 0 ? 0 : SEQUENTIAL_SUFFIX_BYTES),
  fencedPrefix: (from) => from.key(),
  value: (from) => from.value(),
  valueOrKeep: (from) => {
    const value = from.value();
    if (!from.flag(FLAG_KEEP_VALUE)) return value;
    from.require(value.length === 0, INVALID_FLAGS);
    return 'keep';
  },
  target: (from, { conditions }) => {
    if (!from.flag(FLAG_RANGE)) return { start: from.key(), end: null };
    const range = { start: from.bound(), end: from.bound() };
    from.require(conditions.length === 0, 'a range delete cannot have conditions');
    return range;
  },
  count: (from, _, name) => from.count(name),
  revision: (from, { reader }, _, type) => {
    const revision = reader.uint53();
    from.require(revision >= 1, `${type} requires a revision (1 to 2^53 - 1)`);
    return revision;
  },
  ttlMs,
  keyTtlMs: (from, { reader }) => (from.flag(FLAG_TTL) ? checkKeyTtl(from, reader.uint53()) : undefined),
  keyTtlMsOrKeep: (from, { reader }) => {
    if (!from.flag(FLAG_TTL)) return undefined;
    const ms = reader.uint53();
    return ms === 0 ? 'keep' : checkKeyTtl(from, ms);
  },
  sessionTtlMs: ttlMs,
  int64: (_, { reader }) => reader.int64(),
  secret: (from, { reader }) => {
    const secret = reader.int64();
    from.require(secret >= 0n, 'the session secret must fit in 63 bits');
    return secret === 0n ? undefined : secret;
  },
  ids,
  renewedIds: ids,
  keys: listReader((from) => from.key()),
  records: listReader((from, { reader }) => ({
    key: from.key(),
    value: from.value(),
    createRevision: from.count('create revision'),
    modRevision: from.count('revision'),
    version: from.count('version'),
    lease: reader.int64(),
  })),
  leases: listReader((from, input, ...field) => ({
    id: input.reader.int64(),
    ttlMs: ttlMs(from, input, ...field),
  })),
  bool: (from, _, name) => from.choice(name, [false, true]),
  queue: (from) => {
    const key = from.key(QUEUE_SUFFIX_BYTES);
    from.require(
      isQueuePrefix(toLatin1(key)),
      'queue prefix must be ~queue/NAME#, with a name of 1 to 4096 bytes',
    );
    return key;
  },
  note: (from, _, name) => from.note(name),
  delayMs: (from, _, name) => from.delayMs(name),
  jobEnds: listReader((from) => ({
    job: from.note('job'),
    outcome: from.choice('outcome', JOB_OUTCOMES),
    delayMs: from.delayMs('delayMs'),
    failure: from.note('failure'),
  })),
  lease: (from, { reader }) => {
    const keeps = from.flag(FLAG_KEEP_LEASE);
    if (!from.flag(FLAG_LEASE)) return keeps ? 'keep' : undefined;
    const lease = reader.int64();
    from.require(!keeps && lease !== 0n, INVALID_FLAGS);
    return lease;
  },
  fence: (from) =>
    from.flag(FLAG_FENCE) ? { waitQueue: from.key(), token: from.count('fencing token') } : undefined,
  returnPrevious: (from) => from.flag(FLAG_PREVIOUS),
  shared: (from) => (from.flag(FLAG_SHARED) ? true : undefined),
  sequential: (from, { flags, conditions }) => {
    if (!from.flag(FLAG_SEQUENTIAL)) return undefined;
    // The key is always new, so there is nothing to compare, keep or return.
    const needsRecord = (flags & (FLAG_PREVIOUS | FLAG_KEEP_LEASE | FLAG_KEEP_VALUE)) !== 0;
    from.require(!needsRecord && conditions.length === 0, INVALID_FLAGS);
    return true;
  },
  conditions: (_, { conditions }) => conditions,
};

const NON_TXN_OPS: Readonly<
  Record<NonTxnName, { readonly request: Readonly<Record<string, NonTxnFieldType>> }>
> = OPS;

/** Reads everything that follows the conditions. The caller must check that the input is complete. */
export function readFields(type: NonTxnName, input: OperationInput): DecodeOutcome<Operation> {
  const { request } = NON_TXN_OPS[type];
  const from = new OperationFieldReader(input);
  const operation: Record<string, unknown> = { type };
  for (const name in request) {
    const fieldType = request[name];
    const value = fieldType === undefined ? undefined : READERS[fieldType](from, input, name, type);
    if (value !== undefined) operation[name] = value;
  }
  from.require(
    from.unclaimedFlags === 0 && (input.conditions.length === 0 || 'conditions' in request),
    INVALID_FLAGS,
  );
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the type `Operation` is derived from the same fields
  return from.failure ?? { ok: true, value: operation as Operation };
}
