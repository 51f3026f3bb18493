/** The types of transactions and their results. The type of each result is derived from the type of its step. */
import type { Entry } from '../arguments/entry.ts';
import type { Key } from '../arguments/keys.ts';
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
import type { DeleteResult, IncrementResult, PushResult, PutResult } from '../requests/responses.ts';
import type { Value } from '../arguments/values.ts';
import type { JobOptions, Pushable } from '../arguments/job-options.ts';
import type { HasKeyspaceView } from '../arguments/keyspace-view.ts';

/**
 * An atomic transaction. It executes the steps in `do` if all comparisons in `when` hold, and else those in
 * `otherwise`:
 *
 *   { when: [{ key: 'a', modRevision: 5 }], do: [{ put: 'a', value: 'x' }], otherwise: [{ get: 'a' }] }
 */
export interface Txn<
  Do extends AnySteps = readonly TxnStep[],
  Otherwise extends AnySteps = readonly TxnStep[],
  In = Value,
> {
  /**
   * Comparisons that must all hold for `do` to be executed.
   *
   * @default []: `do` is executed
   */
  readonly when?: readonly TxnCompare<In>[] | undefined;
  readonly do: Do;
  /** @default [] */
  readonly otherwise?: Otherwise | undefined;
}

/**
 * Compares the `value`, `version`, `createRevision`, `modRevision` or `lease` of a key, or of every key in a range. For
 * an absent key, all numeric fields count as 0, so `{ key, version: 0 }` tests for absence. A comparison of an absent
 * key's `value` is always false.
 */
export type TxnCompare<In = Value> = KeyCompare<In> | (KeyCompare<unknown> & Elsewhere);

export type KeyCompare<In> = ({ readonly key: Key } | RangeBounds) &
  TxnOperand<In> & {
    /** @default '=' */
    readonly operator?: '=' | '!=' | '<' | '>' | undefined;
  };

export type TxnOperand<In = Value> =
  | { readonly value: In }
  | { readonly version: number }
  | { readonly createRevision: number }
  | { readonly modRevision: number }
  | { readonly lease: bigint };

/** One step of a transaction. Each step sees the effects of the steps before it. */
export type TxnStep<In = Value> = KeyStep<In> | (KeyStep<unknown> & Elsewhere) | PushStep;

interface Elsewhere {
  /** The namespace and codec of this part of the transaction: the client, or a view of it. */
  readonly in: HasKeyspaceView<never, unknown>;
}

/** Adds a job to the queue, if the transaction commits. The value passes through the codec of the queue. */
export interface PushStep extends JobOptions, FenceOptions {
  readonly push: Pushable<never>;
  readonly value: unknown;
}

export type KeyStep<In> =
  | PutStep<In>
  | DeleteStep
  | IncrementStep
  | GetStep
  | GetManyStep
  | ScanStep
  | CountStep
  | NestedStep<In>;

type AnySteps = readonly TxnStep<unknown>[];

/**
 * A put in a transaction. If one of its conditions does not hold, the whole transaction rejects with CONFLICT. To
 * branch instead of failing, use `when`.
 */
export interface PutStep<In = Value>
  extends KeyConditions,
    LeaseOptions,
    TtlOptions,
    FenceOptions,
    SequentialOption {
  readonly put: Key;
  readonly value: In;
  readonly ifAbsent?: boolean | undefined;
  readonly ifPresent?: boolean | undefined;
  readonly returnPrevious?: boolean | undefined;
}

export interface DeleteStep extends KeyConditions, FenceOptions {
  readonly delete: Key | Range;
  readonly ifPresent?: boolean | undefined;
  readonly returnPrevious?: boolean | undefined;
}

export interface IncrementStep extends FenceOptions, CounterTtlOption {
  readonly increment: Key;
  /** @default 1 */
  readonly by?: number | bigint | undefined;
}

interface HistoricalStep {
  /** @default the state that the transaction works on */
  readonly atRevision?: number | undefined;
}

export interface GetStep extends HistoricalStep {
  readonly get: Key;
}

export interface GetManyStep extends HistoricalStep {
  readonly getMany: readonly Key[];
}

/**
 * Reads one page of a range. If the result's `more` is true, the range has further entries, which need another scan.
 */
export interface ScanStep extends HistoricalStep, RevisionBounds {
  readonly scan: Range;
  readonly limit?: number | undefined;
  readonly reverse?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
}

/** Counts the keys in a range. Unlike `db.count`, this step cannot count at an earlier revision. */
export interface CountStep {
  readonly count: Range;
}

export interface NestedStep<In = Value> {
  readonly txn: Txn<readonly TxnStep<In>[], readonly TxnStep<In>[], In>;
}

/**
 * A transaction type in which an unknown field in a step is a compile error. TypeScript skips its check for excess
 * properties when it infers a generic type. Without this type, a misspelled `ifRevision` would fail only at run time.
 */
export type StrictTxn<Do extends AnySteps, Otherwise extends AnySteps, In> = Txn<Do, Otherwise, In> & {
  readonly do: StrictSteps<Do>;
  readonly otherwise?: StrictSteps<Otherwise> | undefined;
};

type StrictSteps<Steps extends AnySteps> = { readonly [Index in keyof Steps]: StrictStep<Steps[Index]> };

type StrictStep<Step> = Step extends unknown
  ? { readonly [Field in Exclude<keyof Step, StepFields<keyof Step> | 'in'>]: never } & StrictValue<Step>
  : never;

/** Requires the value that the step's own queue or namespace accepts. Steps of the general type are not checked. */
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

/**
 * The result of a transaction. `succeeded` is true if the comparisons held and `do` was executed. `revision` is the
 * revision that the transaction created, or the current revision if it changed nothing.
 */
export type TxnResult<
  Do extends AnySteps = readonly TxnStep[],
  Otherwise extends AnySteps = readonly TxnStep[],
  Out = Uint8Array,
> =
  | TxnSuccess<Do, Out>
  | { readonly succeeded: false; readonly revision: number; readonly results: ResultsOf<Otherwise, Out> };

/**
 * The result of a transaction that executed its `do` steps. A transaction without comparisons always has this result.
 */
export interface TxnSuccess<Do extends AnySteps = readonly TxnStep[], Out = Uint8Array> {
  readonly succeeded: true;
  readonly revision: number;
  readonly results: ResultsOf<Do, Out>;
}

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

export interface ScanPage<Out = Uint8Array> {
  readonly entries: readonly Entry<Out>[];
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

export type AnyTxnResult<Out> = TxnResult<AnySteps, AnySteps, Out>;
