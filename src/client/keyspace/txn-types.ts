/**
 * The types of transactions and their results. The type of each result is derived from the type of its step.
 */

import type { DeleteRange } from '../arguments/delete-ranges.ts';
import type { Entry } from '../arguments/entry.ts';
import type { JobOptions, Pushable } from '../arguments/job-options.ts';
import type { Key } from '../arguments/keys.ts';
import type { HasKeyspaceView } from '../arguments/keyspace-view.ts';
import type {
  CounterTtlOption,
  FenceOptions,
  KeyConditions,
  LeaseOptions,
  RevisionBounds,
  SequentialOption,
  TtlOptions,
} from '../arguments/options.ts';
import type { Range, RangeBounds } from '../arguments/ranges.ts';
import type { Value } from '../arguments/values.ts';
import type { DeleteResult, IncrementResult, PushResult, PutResult } from '../requests/responses.ts';

/**
 * An atomic transaction, the argument of `db.txn`.
 *
 * @example
 * ```ts
 * await db.txn({ when: [{ key: 'a', modRevision: 5 }], do: [{ put: 'a', value: 'x' }], otherwise: [{ get: 'a' }] });
 * ```
 */
export interface Txn<
  Do extends AnySteps = readonly TxnStep[],
  Otherwise extends AnySteps = readonly TxnStep[],
  In = Value,
> {
  /**
   * Comparisons that must all hold for `do` to be executed.
   *
   * @defaultValue `[]`: `do` is executed
   */
  readonly when?: readonly TxnCompare<In>[] | undefined;
  /** The steps to execute if all comparisons hold. */
  readonly do: Do;
  /**
   * The steps to execute if a comparison does not hold.
   *
   * @defaultValue `[]`
   */
  readonly otherwise?: Otherwise | undefined;
}

/**
 * Compares the `value`, `version`, `createRevision`, `modRevision` or `lease` of a key, or of every key in a
 * range. For an absent key, all numeric fields count as 0, so `{ key, version: 0 }` tests for absence. A
 * comparison of an absent key's `value` is always false.
 *
 * Unlike a step, a comparison of a range includes the keys of locks and queues.
 */
export type TxnCompare<In = Value> = KeyCompare<In> | (KeyCompare<unknown> & Elsewhere);

/** A comparison: a key or range, one operand, and an operator. */
export type KeyCompare<In> = (
  | {
      /** The key to compare. */
      readonly key: Key;
    }
  | RangeBounds
) &
  TxnOperand<In> & {
    /**
     * The comparison operator. The stored field is on its left, and the operand on its right.
     *
     * @defaultValue `'='`
     */
    readonly operator?: '=' | '!=' | '<' | '>' | undefined;
  };

/** The field that a comparison examines, and the value to compare it with. */
export type TxnOperand<In = Value> =
  | {
      /** Compares the encoded value, byte by byte. */
      readonly value: In;
    }
  | {
      /** Compares the number of puts since the key was created. */
      readonly version: number;
    }
  | {
      /** Compares the revision that created the key. */
      readonly createRevision: number;
    }
  | {
      /** Compares the revision of the key's last put. */
      readonly modRevision: number;
    }
  | {
      /** Compares the lease ID, which is `0n` for a key without a lease. */
      readonly lease: bigint;
    };

/**
 * One step of a transaction. Each step sees the effects of the steps before it.
 *
 * To apply a step to another namespace or codec of the same client, add the field `in`, as in
 * `{ in: users, put: 'ada', value }`. Comparisons accept `in` too.
 */
export type TxnStep<In = Value> = KeyStep<In> | (KeyStep<unknown> & Elsewhere) | PushStep;

/**
 * Applies a comparison or step to another namespace.
 *
 * @inline
 */
interface Elsewhere {
  /** The namespace and codec to use for this comparison or step. It must belong to the same client. */
  readonly in: HasKeyspaceView<never, unknown>;
}

/** Adds a job to a queue if the transaction commits. Its result is a {@link PushResult}. */
export interface PushStep extends JobOptions, FenceOptions {
  /** The queue, which must belong to the same client. */
  readonly push: Pushable<never>;
  /** The payload, which is encoded with the codec of the queue. */
  readonly value: unknown;
}

/** A transaction step that reads or writes keys. */
export type KeyStep<In> =
  PutStep<In> | DeleteStep | IncrementStep | GetStep | GetManyStep | ScanStep | CountStep | NestedStep<In>;

/**
 * A list of steps with any value type.
 *
 * @inline
 */
type AnySteps = readonly TxnStep<unknown>[];

/**
 * Writes a key in a transaction. Its result is a {@link PutResult}. If one of its conditions does not hold,
 * the whole transaction rejects with `CONFLICT`. To branch instead of failing, use `when`.
 */
export interface PutStep<In = Value>
  extends KeyConditions,
    LeaseOptions,
    TtlOptions,
    FenceOptions,
    SequentialOption {
  /** The key to write. */
  readonly put: Key;
  /** The value to write. */
  readonly value: In;
  /**
   * Requires that the key does not exist.
   *
   * @defaultValue `false`
   */
  readonly ifAbsent?: boolean | undefined;
  /**
   * Requires that the key exists.
   *
   * @defaultValue `false`
   */
  readonly ifPresent?: boolean | undefined;
  /**
   * Also returns the replaced entry.
   *
   * @defaultValue `false`
   */
  readonly returnPrevious?: boolean | undefined;
}

/** Deletes keys in a transaction. Its result is a {@link DeleteResult}. */
export interface DeleteStep extends KeyConditions, FenceOptions {
  /** The key or range to delete. Conditions are allowed only for a single key. */
  readonly delete: Key | DeleteRange;
  /**
   * Requires that the key exists.
   *
   * @defaultValue `false`
   */
  readonly ifPresent?: boolean | undefined;
  /**
   * Also returns the deleted entries.
   *
   * @defaultValue `false`
   */
  readonly returnPrevious?: boolean | undefined;
}

/** Adds to a counter in a transaction. Its result is an {@link IncrementResult}. */
export interface IncrementStep extends FenceOptions, CounterTtlOption {
  /** The key of the counter. */
  readonly increment: Key;
  /**
   * The amount to add: a safe integer or a 64-bit bigint.
   *
   * @defaultValue `1`
   */
  readonly by?: number | bigint | undefined;
}

interface HistoricalStep {
  /**
   * Reads the store as it was at this revision.
   *
   * @defaultValue the current state, including the effects of earlier steps
   */
  readonly atRevision?: number | undefined;
}

/** Reads a key in a transaction. Its result is the entry, or `undefined` if the key does not exist. */
export interface GetStep extends HistoricalStep {
  /** The key to read. */
  readonly get: Key;
}

/** Reads several keys in a transaction. Its result has an entry or `undefined` for each key. */
export interface GetManyStep extends HistoricalStep {
  /** The keys to read. */
  readonly getMany: readonly Key[];
}

/** Reads one page of a range in a transaction. Its result is a {@link ScanPage}. */
export interface ScanStep extends HistoricalStep, RevisionBounds {
  /** The range to read. */
  readonly scan: Range;
  /**
   * The maximum number of entries; at least 1.
   *
   * @defaultValue one page
   */
  readonly limit?: number | undefined;
  /**
   * Reads from the last key to the first.
   *
   * @defaultValue `false`
   */
  readonly reverse?: boolean | undefined;
  /**
   * Returns the entries without their values.
   *
   * @defaultValue `false`
   */
  readonly keysOnly?: boolean | undefined;
}

/** Counts the keys in a range. Unlike `db.count`, this step cannot count at an earlier revision. */
export interface CountStep {
  /** The range whose keys to count. */
  readonly count: Range;
}

/** Executes a nested transaction. Its result is a {@link TxnResult}. */
export interface NestedStep<In = Value> {
  /** The nested transaction. */
  readonly txn: Txn<readonly TxnStep<In>[], readonly TxnStep<In>[], In>;
}

/**
 * A transaction type in which an unknown field in a step is a compile error. TypeScript skips its check for
 * excess properties when it infers a generic type. Without this type, a misspelled `ifRevision` would fail
 * only at run time.
 */
export type StrictTxn<Do extends AnySteps, Otherwise extends AnySteps, In> = Txn<Do, Otherwise, In> & {
  readonly do: StrictSteps<Do>;
  readonly otherwise?: StrictSteps<Otherwise> | undefined;
};

type StrictSteps<Steps extends AnySteps> = { readonly [Index in keyof Steps]: StrictStep<Steps[Index]> };

type StrictStep<Step> = Step extends unknown
  ? { readonly [Field in Exclude<keyof Step, StepFields<keyof Step> | 'in'>]: never } & StrictValue<Step>
  : never;

/**
 * Requires the value that the step's own queue or namespace accepts. Steps of the general type are not
 * checked.
 */
type StrictValue<Step> = Step extends { readonly push: Pushable<infer In> }
  ? WithValue<Step, In>
  : Step extends { readonly put: Key; readonly in: HasKeyspaceView<infer In, unknown> }
    ? WithValue<Step, In>
    : unknown;

type WithValue<Step, In> = [In] extends [never]
  ? unknown
  : { readonly [Field in keyof Step]: Field extends 'value' ? In : unknown };

/** The field names of the step type that has the key `Name`, such as `'put'`. */
type StepFields<Name> = Name extends StepKind
  ? keyof Extract<KeyStep<Value> | PushStep, { readonly [Each in Name]: unknown }>
  : never;

type StepKind = 'put' | 'delete' | 'increment' | 'get' | 'getMany' | 'scan' | 'count' | 'txn' | 'push';

/** The result of a transaction. Check `succeeded` to narrow the type of `results`. */
export type TxnResult<
  Do extends AnySteps = readonly TxnStep[],
  Otherwise extends AnySteps = readonly TxnStep[],
  Out = Uint8Array,
> =
  | TxnSuccess<Do, Out>
  | {
      /** A comparison did not hold, so the `otherwise` steps were executed. */
      readonly succeeded: false;
      /** The revision that the transaction created, or the current revision if it changed nothing. */
      readonly revision: number;
      /** One result per step in `otherwise`. */
      readonly results: ResultsOf<Otherwise, Out>;
    };

/**
 * The result of a transaction that executed its `do` steps. A transaction without comparisons always has this
 * result.
 */
export interface TxnSuccess<Do extends AnySteps = readonly TxnStep[], Out = Uint8Array> {
  /** All comparisons held. */
  readonly succeeded: true;
  /** The revision that the transaction created, or the current revision if it changed nothing. */
  readonly revision: number;
  /** One result per step in `do`. */
  readonly results: ResultsOf<Do, Out>;
}

/** Maps a list of transaction steps to the types of their results. */
export type ResultsOf<Steps extends AnySteps, Out = Uint8Array> = {
  readonly [Index in keyof Steps]: ResultOf<Steps[Index], Out>;
};

type ResultOf<Step, Out> = Step extends PushStep
  ? PushResult
  : Step extends { readonly in: HasKeyspaceView<infer In, infer Own> }
    ? KeyResultOf<Step, [In] extends [never] ? Out : Own>
    : KeyResultOf<Step, Out>;

type KeyResultOf<Step, Out> =
  Step extends PutStep<unknown>
    ? PutResult<Out>
    : Step extends DeleteStep
      ? DeleteResult<Out>
      : Step extends IncrementStep
        ? IncrementResult
        : Step extends GetStep
          ? Entry<Out> | undefined
          : Step extends GetManyStep
            ? readonly (Entry<Out> | undefined)[]
            : Step extends ScanStep
              ? ScanPage<Out>
              : Step extends CountStep
                ? number
                : Step extends { readonly txn: Txn<infer Do, infer Otherwise, unknown> }
                  ? TxnResult<Do, Otherwise, Out>
                  : never;

/** The result of a `scan` step. */
export interface ScanPage<Out = Uint8Array> {
  /** The entries, in the order of the scan. */
  readonly entries: readonly Entry<Out>[];
  /** Whether the range has more entries, which require another scan. */
  readonly more: boolean;
}

/** The result of any step. */
export type TxnStepResult<Out = Uint8Array> =
  | PutResult<Out>
  | DeleteResult<Out>
  | IncrementResult
  | PushResult
  | Entry<Out>
  | undefined
  | readonly (Entry<Out> | undefined)[]
  | ScanPage<Out>
  | number
  | AnyTxnResult<Out>;

/** The result of a transaction with any steps. */
export type AnyTxnResult<Out> = TxnResult<AnySteps, AnySteps, Out>;
